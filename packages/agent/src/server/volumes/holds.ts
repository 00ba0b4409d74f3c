// SPDX-License-Identifier: MPL-2.0
// Holds a volume while it is moved or restored: stops its allocations and keeps new ones off it. State operations.

import type { Allocation, Job } from '@serai/api';
import { AppError } from '#base';
import {
  hasIncompleteFiles,
  hasOutdatedFiles,
  isClientTerminal,
  isReservedForDump,
  isServerTerminal,
  volumeState,
} from '#model';
import {
  type BackupSourceRow,
  endDumpWait,
  jobKey,
  type StateReader,
  stopAllocs,
  type Tx,
  updateAllocDesiredTransition,
  updateBackupSource,
  upsertEvals,
  volumeNodeId,
} from '#state';
import type { Stamp } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import { abandonLostAllocs } from '../nodes/lost-allocs.ts';
import { markAllocsLost } from '../nodes/node-status.ts';
import { groupsUsing, isUnreachable, labelOf, usersOn } from './sources.ts';

/** Returns the allocations that may still have one of the volumes open. */
export function liveUsers(state: StateReader, rows: readonly BackupSourceRow[]): Allocation[] {
  const users = rows.flatMap((row) => usersOn(state, row, volumeNodeId(state, row)));
  return [...new Map(users.map((alloc) => [alloc.ID, alloc])).values()].filter(
    (alloc) => !isClientTerminal(alloc),
  );
}

/** Whether an allocation must still be told to stop, or be marked as lost because its node is unreachable. */
export const needsStopping = (state: StateReader, alloc: Allocation): boolean =>
  isUnreachable(state, alloc.NodeID) ||
  !(isServerTerminal(alloc) || (alloc.DesiredTransition.Migrate && !alloc.DesiredTransition.Surge));

/** Stops allocations whose node can't be asked, so that they don't resume when it returns. */
export function stopUnreachableAllocs(
  tx: Tx,
  allocs: readonly Allocation[],
  description: string,
  stamp: Stamp,
): void {
  const ids = allocs.map(({ ID }) => ID);
  stopAllocs(tx, { ids, description, nowNs: stamp.nowNs });
  const stopped = ids.flatMap((id) => tx.alloc(id) ?? []);
  markAllocsLost(tx, stopped, stamp);
}

/** Raises the generation of some volumes, keeps new allocations off them, and stops those that use them. */
export function holdVolumes(
  tx: Tx,
  rows: readonly BackupSourceRow[],
  operationId: string,
  stamp: Stamp,
): void {
  for (const row of rows)
    updateBackupSource(tx, row, (stored) =>
      volumeState(stored).heldBy === operationId
        ? {}
        : { HeldBy: operationId, Generation: stored.Generation + 1 },
    );

  for (const row of rows) abandonLostAllocs(tx, usersOn(tx, row, volumeNodeId(tx, row)), stamp);
  const users = liveUsers(tx, rows).filter((alloc) => needsStopping(tx, alloc));
  const reachable = users.filter((alloc) => !isUnreachable(tx, alloc.NodeID));
  const unreachable = users.filter((alloc) => isUnreachable(tx, alloc.NodeID));
  stopUnreachableAllocs(tx, unreachable, 'its volume is restored on another node', stamp);

  const migrationOf = ({ Job: job }: Allocation) => ({
    Migrate: true,
    Reschedule: null,
    NoShutdownDelay: null,
    ForceReschedule: job?.Type === 'batch' ? true : null,
  });
  updateAllocDesiredTransition(tx, {
    transitions: new Map(reachable.map((alloc) => [alloc.ID, migrationOf(alloc)])),
    evals: currentJobsOf(tx, users).map((job) => jobEvaluation(job, { triggeredBy: 'alloc-stop' }, stamp)),
    nowNs: stamp.nowNs,
  });
}

/** Throws if a volume's files are half replaced or outdated. @throws AppError `conflict` */
export function requireUsableFiles(row: BackupSourceRow): void {
  if (hasIncompleteFiles(row))
    throw new AppError('conflict', `${labelOf(row)} is half replaced: restore it again first`);
  if (hasOutdatedFiles(row))
    throw new AppError('conflict', `${labelOf(row)} is outdated, since another member was restored`);
}

/** Whether no task may start on a volume until a restore has replaced its files. */
export const staysHeld = (row: BackupSourceRow): boolean => volumeState(row).files !== 'usable';

/** Returns the operations that hold volumes but are gone, as after a snapshot restore. */
export const vanishedHolders = (state: StateReader): string[] =>
  [...state.list('backupSources')]
    .map(volumeState)
    .filter(({ heldBy, files }) => heldBy !== '' && files === 'usable' && !state.get('operations', heldBy))
    .map(({ heldBy }) => heldBy);

/** Ends an operation's holds on the volumes whose files are usable, and reschedules their jobs. */
export function releaseVolumes(tx: Tx, operationId: string, stamp: Stamp): void {
  const rows = [...tx.list('backupSources')].filter(
    (row) => volumeState(row).heldBy === operationId && !staysHeld(row),
  );
  for (const row of rows) updateBackupSource(tx, row, { HeldBy: '' });
  rescheduleUsers(tx, rows, stamp);
}

/** Records that a volume no longer lacks its dump, and reschedules the jobs that a deferred one has blocked. */
export function releaseFromDump(tx: Tx, id: string, stamp: Stamp): undefined {
  const row = tx.get('backupSources', id);
  endDumpWait(tx, id, stamp.nowNs);
  if (row?.ReturnsTo) updateBackupSource(tx, row, { ReturnsTo: null });
  if (row && isReservedForDump(row)) rescheduleUsers(tx, [row], stamp);
}

/** Has the jobs that use some volumes scheduled again. */
export function rescheduleUsers(tx: Tx, rows: readonly BackupSourceRow[], stamp: Stamp): void {
  const jobs = new Set(rows.flatMap((row) => groupsUsing(tx, row)).map(({ job }) => job));
  const evals = [...jobs].map((job) => jobEvaluation(job, { triggeredBy: 'node-update' }, stamp));
  upsertEvals(tx, evals);
}

/** Returns each job of some allocations once: its current version, or an allocation's if the job was purged. */
export function currentJobsOf(state: StateReader, allocs: readonly Allocation[]): Job[] {
  const onePerJob = new Map(allocs.map((alloc) => [jobKey(alloc.Namespace, alloc.JobID), alloc]));
  return [...onePerJob.values()].flatMap(
    (alloc) => state.job(alloc.Namespace, alloc.JobID) ?? alloc.Job ?? [],
  );
}
