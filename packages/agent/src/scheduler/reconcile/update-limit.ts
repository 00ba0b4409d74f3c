// SPDX-License-Identifier: MPL-2.0
// How many allocations of a group may be replaced by the new version now.

import type { Allocation, TaskGroup } from '@serai/api';
import { type CheckSource, replicatedVolume, type ServingCount, servingLevel, updateSurge } from '#model';
import { byIndex } from './alloc-lists.ts';
import { type DeploymentProgress, hasUpdateStrategy } from './deployment-progress.ts';
import { failingFirst } from './replacement-order.ts';

/**
 * A task group's deployment progress and allocations, from which the scheduler computes how many a rolling update may
 * replace now.
 */
export interface UpdateLimitInput {
  readonly group: TaskGroup;
  readonly progress: DeploymentProgress;
  /** allocations that stand, of whatever version */
  readonly running: readonly Allocation[];
  /** how many are to be replaced or moved */
  readonly changing: number;
  readonly isCanarying: boolean;
}

/**
 * Returns how many allocations may be updated now: `surge` or `max_parallel`, minus those in the deployment with unknown health,
 * or 0 once one is unhealthy.
 */
export function updateLimit(input: UpdateLimitInput): number {
  const { group, running } = input;
  const { current, paused, failed } = input.progress;
  if (!hasUpdateStrategy(group) || input.changing === 0) return group.Count;
  let limit = replicatedVolume(group) ? 1 : updateSurge(group) || (group.Update?.MaxParallel ?? 0);
  if (!current) return limit;
  if (paused || failed || input.isCanarying) return 0;
  for (const alloc of running) {
    if (alloc.DeploymentID !== current.ID) continue;
    if (alloc.DeploymentStatus?.Healthy === false) return 0;
    if (alloc.DeploymentStatus?.Healthy !== true) limit--;
  }
  return Math.max(0, limit);
}

/** Sorts the allocations that a rolling update must replace. Those that serve nothing go first, and failing ones next. */
export function updateOrder(
  outdated: readonly Allocation[],
  of: {
    readonly allocs: readonly Allocation[];
    readonly checks: CheckSource;
    readonly serving: ServingCount;
  },
): Allocation[] {
  const rank = (alloc: Allocation): number => Number(of.serving.levelOf(alloc) !== servingLevel.none);
  const byHealth = failingFirst(of.checks, of.allocs);
  return outdated.toSorted((a, b) => rank(a) - rank(b) || byHealth(a, b) || byIndex(a, b));
}
