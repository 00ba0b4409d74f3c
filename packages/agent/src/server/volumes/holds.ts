// SPDX-License-Identifier: MPL-2.0
// Takes a volume from its allocations while it is moved or restored, and gives it back. State operations.

import type { Allocation } from '@serai/api';
import { AppError } from '#base';
import {
  hasIncompleteFiles,
  hasOutdatedFiles,
  isClientTerminal,
  isReservedForDump,
  isServerTerminal,
  volumeGeneration,
  volumeState,
} from '#model';
import {
  type BackupSourceRow,
  endDumpWait,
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
import { groupsUsing, isCutOff, labelOf, usersOn } from './sources.ts';

/** Returns the allocations that may still have one of the volumes open. */
export function liveUsers(state: StateReader, rows: readonly BackupSourceRow[]): Allocation[] {
  const users = rows.flatMap((row) => usersOn(state, row, volumeNodeId(state, row)));
  return [...new Map(users.map((alloc) => [alloc.ID, alloc])).values()].filter(
    (alloc) => !isClientTerminal(alloc),
  );
}

/** Whether `holdVolumes` has something to do for an allocation, rather than waiting for it to stop. */
export const needsStopping = (state: StateReader, alloc: Allocation): boolean =>
  isCutOff(state, alloc.NodeID) ||
  !(isServerTerminal(alloc) || (alloc.DesiredTransition.Migrate && !alloc.DesiredTransition.Surge));

/** Stops allocations whose node can't be asked, so that they don't resume when it returns. */
export function giveUpAllocs(tx: Tx, allocs: readonly Allocation[], description: string, stamp: Stamp): void {
  stopAllocs(tx, { ids: allocs.map(({ ID }) => ID), description, nowNs: stamp.nowNs });
  markAllocsLost(
    tx,
    allocs.flatMap(({ ID }) => tx.alloc(ID) ?? []),
    stamp,
  );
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
        : { HeldBy: operationId, Generation: volumeGeneration(stored) + 1 },
    );
  for (const row of rows) abandonLostAllocs(tx, usersOn(tx, row, volumeNodeId(tx, row)), stamp);
  const users = liveUsers(tx, rows).filter((alloc) => needsStopping(tx, alloc));
  const reachable = users.filter((alloc) => !isCutOff(tx, alloc.NodeID));
  giveUpAllocs(
    tx,
    users.filter((alloc) => isCutOff(tx, alloc.NodeID)),
    'its volume is restored on another node',
    stamp,
  );
  const jobs = new Map(
    users.map((alloc) => [alloc.JobID, tx.job(alloc.Namespace, alloc.JobID) ?? alloc.Job]),
  );
  updateAllocDesiredTransition(tx, {
    transitions: new Map(
      reachable.map(({ ID, Job: job }) => [
        ID,
        {
          Migrate: true,
          Reschedule: null,
          NoShutdownDelay: null,
          ForceReschedule: job?.Type === 'batch' ? true : null,
        },
      ]),
    ),
    evals: [...jobs.values()].flatMap((job) =>
      job ? [jobEvaluation(job, { triggeredBy: 'alloc-stop' }, stamp)] : [],
    ),
    nowNs: stamp.nowNs,
  });
}

/** Throws if a volume's files must not be taken for its data. @throws AppError `conflict` */
export function requireComplete(row: BackupSourceRow): void {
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

/** Ends an operation's holds on complete volumes, and has the jobs that waited scheduled again. */
export function releaseVolumes(tx: Tx, operationId: string, stamp: Stamp): void {
  const rows = [...tx.list('backupSources')].filter(
    (row) => volumeState(row).heldBy === operationId && !staysHeld(row),
  );
  for (const row of rows) updateBackupSource(tx, row, () => ({ HeldBy: '' }));
  rescheduleUsers(tx, rows, stamp);
}

/** Ends a volume's wait for its dump. A deferred one has kept the writers of other jobs from being placed. */
export function releaseFromDump(tx: Tx, id: string, stamp: Stamp): undefined {
  const row = tx.get('backupSources', id);
  endDumpWait(tx, id, stamp.nowNs);
  if (row?.ReturnsTo) updateBackupSource(tx, row, () => ({ ReturnsTo: null }));
  if (row && isReservedForDump(row)) rescheduleUsers(tx, [row], stamp);
}

/** Has the jobs that use some volumes scheduled again. */
export function rescheduleUsers(tx: Tx, rows: readonly BackupSourceRow[], stamp: Stamp): void {
  const jobs = new Set(rows.flatMap((row) => groupsUsing(tx, row)).map(({ job }) => job));
  upsertEvals(
    tx,
    [...jobs].map((job) => jobEvaluation(job, { triggeredBy: 'node-update' }, stamp)),
  );
}
