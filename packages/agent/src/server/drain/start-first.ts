// SPDX-License-Identifier: MPL-2.0
// Allocations that keep serving on a draining node until their replacement is healthy.

import type { Allocation, TaskGroup } from '@serai/api';
import {
  drainsLikeUpdate,
  findTaskGroup,
  handsOver,
  isAllocRestarting,
  isServerTerminal,
  isTerminal,
  migrateSurge,
  runsOnce,
  updateSurge,
} from '#model';
import { type StateReader, stopAllocs, type Tx, updateAllocDesiredTransition } from '#state';

const stay = { Migrate: false, Reschedule: null, ForceReschedule: null, NoShutdownDelay: null };

/** Whether an allocation is marked for migration to another node, and waits for its replacement. */
export function isSurging(alloc: Allocation): boolean {
  return alloc.DesiredTransition.Surge === true && !isTerminal(alloc);
}

/** Whether a drain starts an allocation's replacement first, as updates do, in both its job version and the current. */
export function inheritsSurge(state: StateReader, alloc: Allocation): boolean {
  const versions = [alloc.Job, state.job(alloc.Namespace, alloc.JobID) ?? null];
  return versions.every((job) => drainsLikeUpdate(job, findTaskGroup(job, alloc.TaskGroup)));
}

/** Whether an allocation is a service's only instance, and a drain stops it before its replacement starts. */
export function isInterruptedByDrain(state: StateReader, alloc: Allocation): boolean {
  const job = state.job(alloc.Namespace, alloc.JobID);
  const group = findTaskGroup(job, alloc.TaskGroup);
  if (job?.Type !== 'service' || group?.Count !== 1 || runsOnce(group)) return false;
  return migrateSurge(group) === 0 && !inheritsSurge(state, alloc) && !awaitsUpdate(state, alloc, group);
}

/** Returns the replacements that were started beside an allocation, including failed ones that await rescheduling. */
export function replacementsOf(state: StateReader, alloc: Allocation): Allocation[] {
  return state
    .allocsByJob(alloc.Namespace, alloc.JobID)
    .filter(
      (each) => each.Name === alloc.Name && each.CreateIndex > alloc.CreateIndex && !isServerTerminal(each),
    );
}

/** Whether a start-first update has already placed an allocation's replacement, which may yet fail. */
export const awaitsUpdate = (state: StateReader, alloc: Allocation, group: TaskGroup): boolean =>
  updateSurge(group) > 0 &&
  !handsOver(group) &&
  replacementsOf(state, alloc).some((each) => !each.DeploymentStatus?.Canary);

/**
 * Keeps the Compose services of a canceled drain on their node if their replacement is not healthy yet. No deadline
 * would end that wait any more. A replacement that belongs to a release, restart or rebalancing is left to it.
 */
export function cancelPendingMoves(tx: Tx, nodeId: string, nowNs: number): void {
  for (const alloc of tx.allocsByNode(nodeId).filter(isSurging)) {
    if (!inheritsSurge(tx, alloc) || isAllocRestarting(alloc) || alloc.DesiredTransition.MoveTo) continue;
    const replacements = replacementsOf(tx, alloc);
    const isPending = (each: Allocation): boolean =>
      each.DeploymentID === '' && !each.DeploymentStatus?.Healthy;
    // Without a replacement, the scheduler is about to place one.
    if (replacements.length === 0 || !replacements.every(isPending)) continue;
    const description = 'alloc not needed because the drain was canceled';
    stopAllocs(tx, { ids: replacements.map(({ ID }) => ID), description, nowNs });
    updateAllocDesiredTransition(tx, { transitions: new Map([[alloc.ID, stay]]), nowNs });
  }
}
