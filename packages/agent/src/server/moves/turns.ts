// SPDX-License-Identifier: MPL-2.0
// When a move or restore no longer waits for the operations of the projects that use its volumes. Pure.

import {
  deferredDump,
  isServerTerminal,
  keepsCrashing,
  lacksDump,
  runningMigration,
  volumeState,
} from '#model';
import { meetOnVolume, type OperationRow, openOperations, type StateReader } from '#state';
import { staysHeld } from '../volumes/holds.ts';
import { isCutOff, type Source, storedSources } from '../volumes/sources.ts';
import type { RelocationArgs } from './transfer.ts';

/** Milliseconds for which a restore and a project's operation wait for each other while the volume's task does not work. */
export const stuckTurnMs = 30_000;

/** Whether a queued move or restore waits for operations that may be stuck on its volumes. */
export function mayOvertake(state: StateReader, row: OperationRow, nowMs: number): boolean {
  // It would delete what was restored after it was requested.
  const isEarlierPurge = (other: OperationRow): boolean =>
    other.Sequence < row.Sequence &&
    meetOnVolume(row, other) &&
    (other.Steps ?? []).some(({ Name }) => Name === 'volumes');
  if (openOperations(state).some(isEarlierPurge)) return false;
  const { Kind, VolumeIDs } = (row.Args as RelocationArgs).Listing;
  return storedSources(state, VolumeIDs ?? []).some(
    (source) =>
      source.nodeId !== '' &&
      (isCutOff(state, source.nodeId) ||
        (Kind === 'restore' &&
          (lacksData(source) ||
            (nowMs - Date.parse(row.Created) >= stuckTurnMs && hasSickUser(state, source, nowMs))))),
  );
}

const lacksData = ({ row }: Source): boolean =>
  staysHeld(row) ||
  (lacksDump(row) && (!deferredDump(row) || volumeState(row).deferral?.Failure !== undefined));

const hasSickUser = (state: StateReader, { users }: Source, nowMs: number): boolean =>
  users.some((alloc) => {
    if (alloc.ClientStatus === 'failed') return true;
    if (isServerTerminal(alloc) || alloc.DeploymentStatus?.Healthy) return false;
    return (
      Object.values(alloc.TaskStates ?? {}).some(keepsCrashing) ||
      (nowMs - alloc.CreateTime / 1e6 >= stuckTurnMs &&
        !runningMigration(state.allocsByJob(alloc.Namespace, alloc.JobID)))
    );
  });
