// SPDX-License-Identifier: MPL-2.0
// When a move or restore bypasses the operations of the projects that use its volumes. Pure.

import { isServerTerminal, keepsCrashing, runningMigration, volumeState } from '#model';
import { conflictOnVolume, type OperationRow, openOperations, type StateReader } from '#state';
import { isUnreachable, type Source, storedSources } from '../volumes/sources.ts';
import type { RelocationArgs } from './transfer.ts';

/** Milliseconds for which a restore and a project's operation wait for each other while the volume's task does not work. */
export const bypassAfterMs = 30_000;

/** Whether a queued move or restore may bypass a project's operations, since they may be stuck on its volumes. */
export function mayBypass(state: StateReader, row: OperationRow, nowMs: number): boolean {
  // A purge that was requested earlier would delete the restored data.
  const isEarlierPurge = (other: OperationRow): boolean =>
    other.Sequence < row.Sequence &&
    conflictOnVolume(row, other) &&
    (other.Steps ?? []).some(({ Name }) => Name === 'volumes');
  if (openOperations(state).some(isEarlierPurge)) return false;

  const { Kind, VolumeIDs } = (row.Args as RelocationArgs).Listing;
  const sources = storedSources(state, VolumeIDs ?? []).filter(({ nodeId }) => nodeId !== '');
  if (sources.some(({ nodeId }) => isUnreachable(state, nodeId))) return true;
  if (Kind !== 'restore') return false;

  const hasWaited = nowMs - Date.parse(row.Created) >= bypassAfterMs;
  return sources.some(
    (source) => lacksData(source) || (hasWaited && hasUnhealthyAlloc(state, source, nowMs)),
  );
}

/** Whether a volume's files are unusable, or it lacks a dump that is not simply waiting for its job. */
function lacksData({ row }: Source): boolean {
  const { files, dump, deferral } = volumeState(row);
  return files !== 'usable' || (dump === 'deferred' ? deferral?.Failure !== undefined : dump !== 'none');
}

const hasUnhealthyAlloc = (state: StateReader, { users }: Source, nowMs: number): boolean =>
  users.some((alloc) => {
    if (alloc.ClientStatus === 'failed') return true;
    if (isServerTerminal(alloc) || alloc.DeploymentStatus?.Healthy) return false;
    return (
      Object.values(alloc.TaskStates ?? {}).some(keepsCrashing) ||
      (nowMs - alloc.CreateTime / 1e6 >= bypassAfterMs &&
        !runningMigration(state.activeAllocsIncludingPurged(alloc.Namespace, alloc.JobID)))
    );
  });
