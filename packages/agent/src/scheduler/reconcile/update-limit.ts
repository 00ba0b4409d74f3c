// SPDX-License-Identifier: MPL-2.0
// How many allocations of a group may be replaced by the new version now.

import type { Allocation, TaskGroup } from '@serai/api';
import {
  availabilityOf,
  type CheckSource,
  instanceKey,
  instancesDownForRestart,
  replicatedVolume,
  updateSurge,
} from '#model';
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
  /** Instances that a rolling restart has taken down, except those that the update replaces first. */
  readonly restarting?: ReadonlySet<string>;
}

/**
 * Returns how many allocations may be updated now: `surge` or `max_parallel`, minus those in the deployment with unknown health
 * and those that are restarting, or 0 once one is unhealthy.
 */
export function updateLimit(input: UpdateLimitInput): number {
  const { group, running } = input;
  const { current, paused, failed } = input.progress;
  if (!hasUpdateStrategy(group) || input.changing === 0) return group.Count;
  let limit = replicatedVolume(group) ? 1 : updateSurge(group) || (group.Update?.MaxParallel ?? 0);
  const restarting = new Set(input.restarting);
  if (!current) return Math.max(0, limit - restarting.size);
  if (paused || failed || input.isCanarying) return 0;
  for (const alloc of running) {
    if (alloc.DeploymentID !== current.ID) continue;
    if (alloc.DeploymentStatus?.Healthy === false) return 0;
    if (alloc.DeploymentStatus?.Healthy === true) continue;
    limit--;
    restarting.delete(instanceKey(alloc));
  }
  return Math.max(0, limit - restarting.size);
}

/**
 * Counts the allocations that became healthy in the current deployment, but are not available now. Each takes the place
 * of a healthy one that could be stopped. Outdated ones don't count: they are replaced first, which may fix them.
 */
export function relapsedCount(
  { group, running, progress, restarting }: UpdateLimitInput,
  checks: CheckSource,
): number {
  if (!hasUpdateStrategy(group)) return 0;
  return running.filter(
    (alloc) =>
      alloc.DeploymentID === progress.current?.ID &&
      alloc.DeploymentStatus?.Healthy === true &&
      !restarting?.has(instanceKey(alloc)) &&
      availabilityOf(checks, alloc, group.Update) !== 'available',
  ).length;
}

/**
 * Sorts the allocations that a rolling update must replace. Those that a rolling restart has taken down go first, since
 * replacing them costs no availability, and failing ones next. Also returns the other restarting instances, which the
 * update must wait for.
 */
export function updateOrder(
  group: TaskGroup,
  of: {
    readonly allocs: readonly Allocation[];
    readonly outdated: readonly Allocation[];
    readonly checks: CheckSource;
  },
): { readonly outdated: Allocation[]; readonly restarting: ReadonlySet<string> } {
  // A surge update takes no instance down.
  const restarting = instancesDownForRestart(updateSurge(group) > 0 ? [] : of.allocs);
  const rank = (alloc: Allocation): number => Number(!restarting.has(instanceKey(alloc)));
  const byHealth = failingFirst(of.checks, of.allocs);
  const outdated = of.outdated.toSorted((a, b) => rank(a) - rank(b) || byHealth(a, b) || byIndex(a, b));
  for (const alloc of outdated) restarting.delete(instanceKey(alloc));
  return { outdated, restarting };
}
