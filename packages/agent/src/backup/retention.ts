// SPDX-License-Identifier: MPL-2.0
// Which backups are kept, and which snapshots are removed from a repository. Pure.

import type { BackupEntry, BackupSettings } from '@serai/api';
import { dayMs } from '#base';
import type { Snapshot } from './restic.ts';

/** How many backups are kept: the latest ones, and the last of each of so many days and weeks that have one. */
type Retention = Pick<BackupSettings, 'KeepLast' | 'KeepDaily' | 'KeepWeekly'>;

/** The retention of a new backup target. */
export const defaultRetention: Retention = { KeepLast: 24, KeepDaily: 7, KeepWeekly: 4 };

/** The tag of a snapshot that only uploads data ahead of the one that counts. */
export const incompleteTag = 'incomplete';

/** Returns the backups to keep, given all of them, newest first. Days and weeks are in UTC. */
export function applyRetention(
  backups: readonly BackupEntry[],
  { KeepLast, KeepDaily, KeepWeekly }: Retention,
): BackupEntry[] {
  const dayOf = ({ Time }: BackupEntry): number => Math.floor(Date.parse(Time) / dayMs);
  // Day 0 was a Thursday, and weeks begin on Monday.
  const weekOf = (backup: BackupEntry): number => Math.floor((dayOf(backup) + 3) / 7);
  const newestPer = (periodOf: (backup: BackupEntry) => number, count: number): BackupEntry[] =>
    [...Map.groupBy(backups, periodOf).values()].slice(0, count).flatMap((same) => same.slice(0, 1));
  const kept = new Set([
    ...backups.slice(0, Math.max(1, KeepLast)),
    ...newestPer(dayOf, KeepDaily),
    ...newestPer(weekOf, KeepWeekly),
  ]);
  return backups.filter((backup) => kept.has(backup));
}

/** Returns how far back the retention reaches, but at least a week. The backups of a deleted volume are kept this long. */
export function retentionHorizonMs(settings: Retention & Pick<BackupSettings, 'Interval'>): number {
  const { KeepLast, KeepDaily, KeepWeekly, Interval } = settings;
  return Math.max((KeepLast * Interval) / 1e6, Math.max(7, KeepDaily, KeepWeekly * 7) * dayMs);
}

/**
 * Returns the IDs of the snapshots to remove from a repository. One that the state doesn't know stays until `beforeMs`:
 * after an older state was restored, it may be the newest backup.
 */
export function snapshotsToForget(
  snapshots: readonly Snapshot[],
  known: { readonly Backups: readonly BackupEntry[]; readonly Expired: readonly string[] },
  beforeMs: number,
): string[] {
  return snapshots
    .filter(({ id }) => !known.Backups.some(({ ID }) => ID === id))
    .filter(
      ({ id, tags, timeMs }) =>
        known.Expired.includes(id) || tags.includes(incompleteTag) || timeMs < beforeMs,
    )
    .map(({ id }) => id);
}
