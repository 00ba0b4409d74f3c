// SPDX-License-Identifier: MPL-2.0
// When each volume and the state are backed up, and how many at once. Pure.

import { isBeingDeleted, volumeState } from '#model';
import { type BackupSettingsRow, type OperationRow, openOperations, type StateReader } from '#state';
import { healthyUser } from '../volumes/replicas/replica-health.ts';
import { siblingsOf } from '../volumes/replicas/replica-set.ts';
import { backoffOf, createdMs, groupsUsing, type Source, sourceOf } from '../volumes/sources.ts';
import { awaitsJob, runningUses } from './deferred-dump.ts';
import { includesBackup } from './records.ts';

/** Maximum number of backups and verifications that start together, half of them on one machine. The others wait. */
const maxBackupsAtOnce = 4;
/** Maximum number of backups and verifications that run at all, a quarter of them on one machine. */
const maxRunningBackups = 32;
/** Milliseconds for which a backup keeps others waiting, so that a slow or hung one does not make them late. */
export const backupSlotMs = 30_000;
/** Milliseconds before a failed backup of the state is repeated, while it lacks volumes' backups. */
const stateRetryMs = 300_000;
/** Milliseconds after a move or restore for which a backup waits for the volume's service. */
const restartWaitMs = 60_000;

/** The arguments of an operation that runs restic. */
export interface Placed {
  /** The ID of the node that runs it, or '' for the leader. The state's backup has none, and waits for no other. */
  readonly RunsOn?: string;
}

const runsOn = ({ Args }: OperationRow): string | undefined => (Args as Placed | null)?.RunsOn;

/** Whether another backup or verification may start on a node, or with '' on the leader. */
export function hasBackupSlot(state: StateReader, nodeId: string, nowMs: number): boolean {
  const all = openOperations(state).filter((row) => runsOn(row) !== undefined);
  const recent = all.filter(({ Created }) => nowMs - Date.parse(Created) < backupSlotMs);
  const fits = (rows: readonly OperationRow[], total: number, here: number): boolean =>
    rows.length < total && rows.filter((row) => runsOn(row) === nodeId).length < here;
  return (
    fits(recent, maxBackupsAtOnce, maxBackupsAtOnce / 2) &&
    fits(all, maxRunningBackups, maxRunningBackups / 4)
  );
}

/** Whether a service has yet to start on a moved or restored volume. A backup would delay it and miss its settings. */
export function awaitsRestart(state: StateReader, sources: readonly Source[], nowMs: number): boolean {
  return sources.some((source) => {
    const row = state.get('backupSources', source.row.ID) ?? source.row;
    const members = [row, ...siblingsOf(state, row)];
    if (members.every(({ SwitchedMs = 0 }) => Math.abs(nowMs - SwitchedMs) >= restartWaitMs)) return false;
    const isBack = row.ReplicaOf
      ? members.some((member) => healthyUser(state, sourceOf(state, member)))
      : runningUses(state, row).some(({ task }) => !task.Lifecycle || task.Lifecycle.Sidecar);
    return !isBack && groupsUsing(state, row).some(({ group }) => group.Count > 0);
  });
}

/** Says why the schedule and a backup of the whole cluster leave a volume out for now. */
export function skipReason(state: StateReader, source: Source): string | undefined {
  if (source.volume && !source.row.ReplicaOf && isBeingDeleted(source.volume)) return 'it is being deleted';
  return awaitsJob(state, source) ? 'its restored dump is not loaded until its job runs' : undefined;
}

/** Returns the milliseconds between the scheduled backups of a volume or the cluster state, or 0 if it has none. */
export const intervalMsOf = ({ policy }: Source, { Interval }: BackupSettingsRow): number =>
  (policy.Interval || Interval) / 1e6;

/** Returns when the last backup of a volume or the cluster state was started, in Unix milliseconds, or 0. */
export const attemptedMs = ({ row }: Source): number =>
  row.AttemptedMs ?? (Date.parse(row.Backups[0]?.Time ?? '') || 0);

/** Returns when the state or a set of volumes is due for a backup, in Unix milliseconds. Infinity until the next round. */
export function dueMs(set: readonly Source[], { Interval, RoundMs = 0 }: BackupSettingsRow): number {
  const times = set.map((source) => {
    const lastMs = attemptedMs(source) || (Number.isFinite(createdMs(source)) ? createdMs(source) : 0);
    if (source.policy.Interval) return attemptedMs(source) && lastMs + source.policy.Interval / 1e6;
    return Interval > 0 && lastMs < RoundMs ? RoundMs : Infinity;
  });
  return Math.max(Math.min(...times), Math.min(...set.map((source) => backoffOf(source)?.UntilMs ?? 0)));
}

/** Returns when the state needs an extra backup, because its last lacks a volume's newest backup, or Infinity. */
export function interimDueMs(ofState: Source, volumes: readonly Source[]): number {
  const [last] = ofState.row.Backups;
  const unknown = volumes
    .flatMap(({ row }) => row.Backups[0] ?? [])
    .filter((backup) => !last || !includesBackup(last, backup));
  const earliestMs = attemptedMs(ofState) + (ofState.row.Error === '' ? 0 : stateRetryMs);
  return Math.max(earliestMs, Math.min(...unknown.map(({ Time }) => Date.parse(Time))));
}

/** Returns since when a volume or the state has had no backup, and when it is overdue: after two intervals and a minute. */
export function lateness(
  source: Source,
  settings: BackupSettingsRow,
): { readonly sinceMs: number; readonly overdueMs: number } {
  const [last] = source.row.Backups;
  // Without a backup, the clock runs from the first attempt, or from when that is due.
  const sinceMs = last
    ? Date.parse(last.Time)
    : source.row.FailingSinceMs || attemptedMs(source) || Date.parse(settings.NextRun);
  const fromMs = Math.max(
    sinceMs,
    settings.QuietUntilMs ?? 0,
    volumeState(source.row).deferral?.EndedMs ?? 0,
  );
  return { sinceMs, overdueMs: fromMs + 2 * (intervalMsOf(source, settings) || Infinity) + 60_000 };
}
