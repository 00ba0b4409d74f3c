// SPDX-License-Identifier: MPL-2.0
// Takes a volume from its allocations while it is moved or restored, and gives it back. State operations.

import type { Allocation } from '@serai/api';
import { isClientTerminal, isServerTerminal } from '#model';
import {
  type BackupSourceRow,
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
import { groupsUsing, usersOn } from './sources.ts';

/** Returns the allocations that may still have one of the volumes open. */
export function liveUsers(state: StateReader, rows: readonly BackupSourceRow[]): Allocation[] {
  const users = rows.flatMap((row) => usersOn(state, row, volumeNodeId(state, row)));
  return [...new Map(users.map((alloc) => [alloc.ID, alloc])).values()].filter(
    (alloc) => !isClientTerminal(alloc),
  );
}

const isCutOff = (state: StateReader, { NodeID }: Allocation): boolean =>
  ['down', 'disconnected'].includes(state.node(NodeID)?.Status ?? 'down');

/** Whether `holdVolumes` has something to do for an allocation, rather than waiting for it to stop. */
export const needsStopping = (state: StateReader, alloc: Allocation): boolean =>
  isCutOff(state, alloc) ||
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

/** Keeps new allocations off some volumes, and stops those that use them. */
export function holdVolumes(
  tx: Tx,
  rows: readonly BackupSourceRow[],
  operationId: string,
  stamp: Stamp,
): void {
  for (const row of rows) updateBackupSource(tx, row, () => ({ HeldBy: operationId, Pinned: true }));
  for (const row of rows) abandonLostAllocs(tx, usersOn(tx, row, volumeNodeId(tx, row)), stamp);
  const users = liveUsers(tx, rows).filter((alloc) => needsStopping(tx, alloc));
  const reachable = users.filter((alloc) => !isCutOff(tx, alloc));
  giveUpAllocs(
    tx,
    users.filter((alloc) => isCutOff(tx, alloc)),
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

/** Ends the holds of an operation, and has the jobs that waited scheduled again. */
export function releaseVolumes(tx: Tx, operationId: string, stamp: Stamp): void {
  const rows = [...tx.list('backupSources')].filter(({ HeldBy }) => HeldBy === operationId);
  for (const row of rows) updateBackupSource(tx, row, () => ({ HeldBy: '' }));
  const jobs = new Set(rows.flatMap((row) => groupsUsing(tx, row)).map(({ job }) => job));
  upsertEvals(
    tx,
    [...jobs].map((job) => jobEvaluation(job, { triggeredBy: 'node-update' }, stamp)),
  );
}
