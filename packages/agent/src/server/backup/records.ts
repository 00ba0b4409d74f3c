// SPDX-License-Identifier: MPL-2.0
// What a backup or its failure changes in the record of a volume or of the state. Pure.

import type { BackupOrderResult } from '@serai/api';
import { applyRetention, backupFaultOf } from '#backup';
import { AppError, backoffMs } from '#base';
import { lacksDump, volumeState } from '#model';
import type { BackupSettingsRow, BackupSourceRow, RecordedBackup } from '#state';
import { backoffOf, type Source } from '../volumes/sources.ts';

/** How long the schedule skips a volume whose pause was too long. */
const pauseBackoff = { minMs: 6 * 3_600_000, maxMs: 7 * 86_400_000 };
/** Maximum number of backups from before a shrink that are kept of one volume: the earliest ones, and the latest. */
const maxKeptShrinks = 4;
/** Size in bytes below which the shrinking of a volume is not reported. */
const smallVolumeBytes = 1024 * 1024;

const changedSinceTrial =
  "its image, settings, variables or init scripts have changed since the recipe's rehearsal";

/** Whether a backup of the state has the record of a volume's backup. */
export const includesBackup = (ofState: RecordedBackup, backup: RecordedBackup): boolean =>
  ofState.Index === undefined
    ? Date.parse(backup.Time) <= Date.parse(ofState.Time)
    : (backup.Index ?? 0) <= ofState.Index;

/** Applies the retention. It also keeps a deferred dump, the backup from before a shrink, and the one that each backup of the state restores. */
export function retained(
  row: BackupSourceRow,
  settings: BackupSettingsRow,
  ofState: readonly RecordedBackup[],
): Pick<BackupSourceRow, 'Backups' | 'Expired'> {
  const { Kind, Backups, Expired, Shrinks } = row;
  const regular = Backups.filter(({ IsInterim }) => !IsInterim);
  const kept = new Set([
    Backups[0],
    Backups.find(({ ID }) => lacksDump(row) && ID === volumeState(row).deferral?.Backup),
    ...applyRetention(regular, settings),
    ...(Kind === 'state'
      ? []
      : ofState.map((each) => Backups.find((backup) => includesBackup(each, backup)))),
    ...Backups.filter(({ ID }) => Shrinks?.some(({ Backup }) => Backup === ID)),
  ]);
  return {
    Backups: Backups.filter((backup) => kept.has(backup)),
    Expired: [...Expired, ...Backups.filter((backup) => !kept.has(backup)).map(({ ID }) => ID)],
  };
}

/** Returns a volume's sharp shrinks that are not dismissed, and whose earlier backup is in the target. */
export const shrinksOf = ({ Backups, Shrinks = [] }: BackupSourceRow): typeof Shrinks =>
  Shrinks.filter(({ Backup }) => Backups.some(({ ID }) => ID === Backup));

/** Returns a row with a new backup, and notes if that has less than half the size of the one before. */
export function withBackup({ row, policy }: Source, backup: RecordedBackup): BackupSourceRow {
  const next = { ...row, Backups: [backup, ...row.Backups] };
  const before = row.Backups.find(({ Mode }) => (Mode === 'dump') === (backup.Mode === 'dump'));
  if (row.Kind === 'state' || policy.MayShrink || !before || before.Bytes < smallVolumeBytes) return next;
  // A restore changes the size on purpose.
  if (backup.Bytes * 2 >= before.Bytes || Date.parse(before.Time) < (row.RestoredMs ?? 0)) return next;
  const Percent = Math.floor((100 * backup.Bytes) / before.Bytes);
  const shrink = { Backup: before.ID, Percent, SinceMs: Date.parse(backup.Time) };
  return { ...next, Shrinks: [shrink, ...shrinksOf(row).slice(1 - maxKeptShrinks)] };
}

/**
 * Returns what a backup's result changes in its volume's record. `Basis` is a digest of what a restore depends on, such as
 * the image. If it changes, a test restore is due (`ChangedMs`), and the one that a dump has passed no longer counts.
 */
export function findingsChange(
  row: BackupSourceRow,
  { Problem = '', Database, Basis, Mode }: Partial<BackupOrderResult>,
  nowMs: number,
): Partial<BackupSourceRow> {
  const endsProof = Mode === 'dump' && row.ProvenBasis && Basis !== row.ProvenBasis;
  return {
    RecipeProblem: Problem,
    ...(endsProof && { ProvenBasis: '', IsProofOutdated: true, RecipeObstacle: changedSinceTrial }),
    ...(Database && { Database }),
    ...(Basis && Basis !== row.Basis && { Basis, ChangedMs: row.ChangedMs || nowMs }),
  };
}

/** Returns the change to a backup source's record after a failed backup. Too long a pause also starts a backoff. */
export function backupFailureChange(source: Source, error: unknown, nowMs: number): Partial<BackupSourceRow> {
  const failure = { Error: AppError.from(error).message, FailingSinceMs: source.row.FailingSinceMs || nowMs };
  if (backupFaultOf(error) !== 'pause-too-long') return failure;
  const count = backoffOf(source)?.Count ?? 0;
  return {
    ...failure,
    // A busy database may never have a backup of its files, but can get its recipe.
    ...(count === 0 && source.mayImplyRecipe && { ChangedMs: nowMs }),
    Backoff: { Count: count + 1, UntilMs: nowMs + backoffMs(pauseBackoff, count), Policy: source.policy },
  };
}
