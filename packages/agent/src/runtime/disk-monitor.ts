// SPDX-License-Identifier: MPL-2.0
// Watches each file system that holds an agent's data, and raises one condition for each that is filling up.

import { realpath, stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { type Clock, type Conditions, type FileSystemUsage, fileSystemUsage, SafeDir } from '#base';
import {
  type DiskLevel,
  type DiskUser,
  diskAdvice,
  diskLevel,
  diskSummary,
  type MeasuredUser,
} from './disk-report.ts';

/** Milliseconds after which the users of a disk that stays at one level are measured again. */
const measureIntervalMs = 3_600_000;
/** Number of files that one measurement of a disk's users visits. Each passes the rest of its share on. */
const measuredEntries = 200_000;

interface Report {
  readonly level: DiskLevel;
  readonly advice: ReturnType<typeof diskAdvice>;
  readonly measuredMs: number;
}

interface DiskMonitorDependencies {
  readonly clock: Clock;
  readonly conditions: Conditions;
  readonly usage?: (path: string) => Promise<FileSystemUsage>;
}

/** Reports the disks that are filling up. It reads directories only on those. */
export class DiskMonitor {
  readonly #deps: DiskMonitorDependencies;
  /** By condition ID. */
  readonly #reports = new Map<string, Report>();

  constructor(dependencies: DiskMonitorDependencies) {
    this.#deps = dependencies;
  }

  /** Checks the file systems of these directories once. Missing directories are skipped. */
  async check(users: readonly DiskUser[], signal: AbortSignal): Promise<void> {
    const disks = new Map<string, [DiskUser, ...DiskUser[]]>();
    for (const user of users) {
      const found = await stat(user.path).catch(() => undefined);
      if (!found?.isDirectory()) continue;
      const id = `disk-space-${found.dev}`;
      const known = disks.get(id);
      if (known) known.push(user);
      else disks.set(id, [user]);
    }

    for (const id of this.#reports.keys()) if (!disks.has(id)) this.#clear(id);
    for (const [id, own] of disks) await this.#checkDisk(id, own, signal);
  }

  async #checkDisk(
    id: string,
    users: readonly [DiskUser, ...DiskUser[]],
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, conditions, usage = fileSystemUsage } = this.#deps;
    let report = this.#reports.get(id);
    const disk = await usage(users[0].path).catch(() => undefined);
    const level = disk && diskLevel(disk, report?.level);
    if (!disk || !level) return this.#clear(id);

    const nowMs = clock.monotonicMs();
    if (report?.level !== level || nowMs - report.measuredMs >= measureIntervalMs)
      report = { level, advice: diskAdvice(disk, await measure(users, signal)), measuredMs: nowMs };
    this.#reports.set(id, report);
    conditions.raise({ id, kind: level, what: diskSummary(disk, users[0]), ...report.advice }, signal);
  }

  #clear(id: string): void {
    this.#reports.delete(id);
    this.#deps.conditions.clear(id);
  }
}

/** A directory's size excludes that of earlier ones inside it. */
async function measure(users: readonly DiskUser[], signal: AbortSignal): Promise<MeasuredUser[]> {
  let entriesLeft = measuredEntries;
  const measured: MeasuredUser[] = [];
  for (const user of users) {
    const maxEntries = Math.ceil(entriesLeft / (users.length - measured.length));
    const { bytes, inodes, complete } = await realpath(user.path)
      .then((path) => new SafeDir(dirname(path)).diskUsage(basename(path), { maxEntries, signal }))
      .catch(() => ({ bytes: 0, inodes: 0, complete: false }));
    entriesLeft -= inodes;

    const inside = measured.filter(({ path }) => path.startsWith(`${user.path}/`));
    const ownBytes = inside.reduce((left, each) => left - each.bytes, bytes);
    measured.push({ ...user, bytes: Math.max(0, ownBytes), complete });
  }
  return measured;
}
