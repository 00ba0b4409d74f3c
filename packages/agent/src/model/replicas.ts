// SPDX-License-Identifier: MPL-2.0
// A group whose instances replicate their volumes to each other: which of them are healthy, and how many may stop.

import type { Allocation, TaskGroup, VolumeRequest } from '@serai/api';
import { isTerminal } from './alloc.ts';
import { availabilityOf, type CheckSource } from './availability.ts';
import { isAllocRestarting } from './rollout.ts';

/** Returns a group's volume with `replicated = true`. It has at most one. */
export const replicatedVolume = (group: TaskGroup | undefined): VolumeRequest | undefined =>
  Object.values(group?.Volumes ?? {}).find(({ Replicated }) => Replicated);

/** Whether an allocation has a working copy of its group's data, and is meant to keep running. */
export const isHealthyReplica = (checks: CheckSource, alloc: Allocation): boolean =>
  !isTerminal(alloc) &&
  !alloc.DesiredTransition.Migrate &&
  !alloc.DesiredTransition.AwaitsDump &&
  !isAllocRestarting(alloc) &&
  !checks.reportedChecks?.(alloc).isStale &&
  availabilityOf(checks, alloc) === 'available';

/**
 * Returns how many of a group's healthy allocations may stop. A replicated group keeps a majority, or if it has only two
 * instances, one. The result is negative if it has fewer already.
 */
export function spareReplicas(checks: CheckSource, group: TaskGroup, allocs: readonly Allocation[]): number {
  if (!replicatedVolume(group)) return Infinity;
  const needed = Math.min(group.Count - 1, Math.floor(group.Count / 2) + 1);
  const healthy = allocs.filter((alloc) => alloc.TaskGroup === group.Name && isHealthyReplica(checks, alloc));
  return healthy.length - needed;
}
