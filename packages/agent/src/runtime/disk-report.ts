// SPDX-License-Identifier: MPL-2.0
// Decides when a filling disk is reported, and describes it. Pure.

import { type Condition, diskReserves, type FileSystemUsage, shellQuote, usedPercent } from '#base';

/** Percentage of a disk's bytes or inodes in use from which it is a low issue. */
const noticePercent = 85;
/** Percentage from which it is alerted, however large the disk is. */
const warningPercent = 95;
/** Percentage from which it is a high issue. */
const criticalPercent = 99;
/** Percentage points by which usage must fall below a threshold to end its report. */
const calmPercent = 1;
/** Number of a disk's largest users that are named. */
const namedUsers = 4;

/** A directory that holds an agent's data. */
export interface DiskUser {
  /** Viewers of any namespace may read it, so it names no job and no dynamic volume. */
  readonly label: string;
  readonly path: string;
  /** Whether the path may contain such a name. */
  readonly hidesPath?: boolean;
  /** How to free some of it without losing data. */
  readonly cleanup?: string;
}

/** A directory with its size, which is a lower bound unless it is complete. */
export type MeasuredUser = DiskUser & { readonly bytes: number; readonly complete: boolean };

/** How urgent a filling disk is. */
export type DiskLevel = 'notice' | 'warning' | 'critical';

/** Returns a disk's level. A small disk is alerted sooner: at twice the space at which pushes stop. */
export function diskLevel(disk: FileSystemUsage, before?: DiskLevel): DiskLevel | undefined {
  const { bytes, inodes } = usedPercent(disk);
  const percent = Math.max(bytes, inodes);
  if (percent >= criticalPercent - (before === 'critical' ? calmPercent : 0)) return 'critical';

  const margin = before && before !== 'notice' ? calmPercent : 0;
  const isNearReserve = disk.available < 2 * diskReserves(disk.size).images + (disk.size * margin) / 100;
  if (isNearReserve || percent >= warningPercent - margin) return 'warning';
  return percent >= noticePercent - (before ? calmPercent : 0) ? 'notice' : undefined;
}

/** Formats a number of bytes in MiB or GiB. */
export const sizeText = (bytes: number): string =>
  bytes < 2 ** 30 ? `${Math.round(bytes / 2 ** 20)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`;

/** Says how full the disk of a directory is. */
export function diskSummary(disk: FileSystemUsage, { label, path, hidesPath }: DiskUser): string {
  const { bytes, inodes } = usedPercent(disk);
  const state =
    inodes > bytes ? `has used ${Math.floor(inodes)}% of its inodes` : `is ${Math.floor(bytes)}% full`;
  return `the disk of ${hidesPath ? label : path} ${state}`;
}

/** Names a disk's largest users, and what can be freed. */
export function diskAdvice(
  disk: FileSystemUsage,
  users: readonly MeasuredUser[],
): Pick<Condition, 'fix' | 'command'> {
  const rest: MeasuredUser = {
    label: users.every(({ complete }) => complete) ? 'other files' : 'other or uncounted files',
    path: '',
    hidesPath: true,
    bytes: users.reduce((left, { bytes }) => left - bytes, disk.size - disk.free),
    complete: true,
  };
  const largest = [...users, rest].sort((a, b) => b.bytes - a.bytes);
  const named = largest
    .slice(0, namedUsers)
    .filter(({ bytes }, rank) => rank === 0 || bytes >= 2 ** 20)
    .map(({ label, bytes, complete }) => `${label} (${complete ? '' : 'at least '}${sizeText(bytes)})`);

  const cleanups = new Set(largest.flatMap(({ cleanup }) => cleanup ?? []));
  const [top = rest] = largest;
  return {
    fix: ['free space or enlarge the disk', `Largest: ${named.join(', ')}`, ...cleanups].join('. '),
    command: top.hidesPath ? 'df -h' : `du -xh -d1 ${shellQuote(top.path)}`,
  };
}
