// SPDX-License-Identifier: MPL-2.0
// The one count that decides whether an instance may stop. Updates, drains, rolling restarts and rebalancing all use it,
// each with its own limit, so that two of them never spend the same spare instance.

import { type Allocation, allocRestartStatus, type TaskGroup } from '@serai/api';
import { findTaskGroup, isAwaitingReconnect, isTerminal } from './alloc.ts';
import { availabilityOf, type CheckSource } from './availability.ts';
import { instanceKey, isAllocBrokenByRestart, isAllocRestarting } from './rollout.ts';

/** How well an allocation serves, from worst to best. */
export const servingLevel = {
  /** It has ended, is broken, or is about to stop or restart. */
  none: 0,
  /** It has not been available yet. */
  starting: 1,
  /** It has been healthy, but its node or its checks have not confirmed that it still is. */
  unconfirmed: 2,
  /** It serves, but its client has not reported it as healthy yet. */
  unproven: 3,
  /** It has been healthy, and only some of its services are serving now. */
  impaired: 4,
  full: 5,
} as const;

/** One of the values of `servingLevel`. */
export type ServingLevel = (typeof servingLevel)[keyof typeof servingLevel];

/** The `update` or `migrate` block that says whether checks count. */
type Strategy = { readonly HealthCheck: string } | null;

/** Returns an allocation's reported health, or undefined while a report is due. If none will come, running is enough. */
export function reportedHealth(alloc: Allocation): boolean | undefined {
  if (isAllocBrokenByRestart(alloc)) return false;
  const healthy = alloc.DeploymentStatus?.Healthy ?? undefined;
  // A client reports deployment health once, so a completed restart is the newer result.
  if (alloc.DesiredTransition.Restart?.Status === allocRestartStatus.complete) return true;
  if (healthy !== undefined) return healthy;

  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const strategies = [group?.Migrate, alloc.DeploymentID === '' ? null : group?.Update];
  const isReported = strategies.some((each) => each && each.HealthCheck !== 'manual');
  return isReported || alloc.ClientStatus === 'pending' ? undefined : true;
}

/** Whether an allocation was reported as unhealthy, and has not recovered. Its client reports that only once. */
export function isBrokenAlloc(source: CheckSource, alloc: Allocation): boolean {
  if (reportedHealth(alloc) !== false) return false;
  const hasChecks = source.reportedChecks?.(alloc).byService.some((checks) => checks.length > 0);
  return isAllocBrokenByRestart(alloc) || !hasChecks || availabilityOf(source, alloc) !== 'available';
}

/** Returns how well an allocation serves now. */
export function servingLevelOf(source: CheckSource, alloc: Allocation, strategy: Strategy): ServingLevel {
  const { Migrate, Surge, Restart } = alloc.DesiredTransition;
  const isGoingDown = (Migrate && !Surge) || (isAllocRestarting(alloc) && !Restart?.Replace);
  if (isTerminal(alloc) || isGoingDown) return servingLevel.none;

  const health = reportedHealth(alloc);
  const availability = availabilityOf(source, alloc, strategy);
  if (isBrokenAlloc(source, alloc) || availability === 'down') return servingLevel.none;

  const nodeStatus = source.node?.(alloc.NodeID)?.Status;
  if (availability === 'starting' || nodeStatus === 'down' || nodeStatus === 'disconnected')
    return health ? servingLevel.unconfirmed : servingLevel.starting;
  if (!health) return servingLevel.unproven;
  return availability === 'impaired' ? servingLevel.impaired : servingLevel.full;
}

/** Whether the scheduler is about to stop an allocation, because a promoted canary or surge replacement is healthy. */
function isSuperseded(alloc: Allocation, namesakes: readonly Allocation[]): boolean {
  const replacesIt = (each: Allocation): boolean =>
    (each.Job?.Version ?? 0) > (alloc.Job?.Version ?? 0) ||
    (alloc.DesiredTransition.Surge === true && each.CreateIndex > alloc.CreateIndex);
  return namesakes.some((each) => each.DeploymentStatus?.Healthy && replacesIt(each));
}

/** Returns how many instances of a task group must serve while a drain stops another. */
export const neededDuringDrain = (group: TaskGroup): number =>
  group.Count - (group.Migrate?.MaxParallel ?? 1);

/** Counts the serving instances of one task group. Unpromoted canaries and superseded allocations don't count. */
export class ServingCount {
  /** By allocation ID. */
  readonly #levels = new Map<string, ServingLevel>();
  /** The real level of each allocation that is counted at a lower one, or not at all. */
  readonly #discounted = new Map<string, ServingLevel>();
  /** The IDs of the allocations that `#totals` includes. */
  readonly #counted = new Set<string>();
  /** The number of allocations at each level. */
  readonly #totals: number[] = Object.values(servingLevel).map(() => 0);

  constructor(source: CheckSource, allocs: readonly Allocation[], strategy: Strategy) {
    const live = allocs.filter((alloc) => !isTerminal(alloc) && !alloc.DeploymentStatus?.Canary);
    for (const namesakes of Map.groupBy(live, instanceKey).values()) {
      // When its node is back, the scheduler stops either such an allocation or its replacement.
      const { doubled = [], others = [] } = Object.groupBy(
        namesakes.filter((alloc) => !isSuperseded(alloc, namesakes)),
        (alloc) => (namesakes.length > 1 && isAwaitingReconnect(alloc) ? 'doubled' : 'others'),
      );
      for (const alloc of others) this.#count(alloc, servingLevelOf(source, alloc, strategy));
      for (const alloc of doubled) {
        const own = servingLevelOf(source, alloc, strategy);
        const level = Math.min(own, servingLevel.unconfirmed) as ServingLevel;
        const isCovered =
          level !== servingLevel.none && namesakes.some((each) => this.levelOf(each) >= level);
        if (isCovered) this.#levels.set(alloc.ID, level);
        else this.#count(alloc, level);
        if (isCovered || level !== own) this.#discounted.set(alloc.ID, own);
      }
    }
  }

  #count({ ID }: Allocation, level: ServingLevel): void {
    this.#levels.set(ID, level);
    this.#counted.add(ID);
    this.#totals[level] = (this.#totals[level] ?? 0) + 1;
  }

  levelOf({ ID }: Allocation): ServingLevel {
    return this.#levels.get(ID) ?? servingLevel.none;
  }

  /** Returns the number of instances at this level or a better one. */
  atLeast(level: ServingLevel): number {
    return this.#totals.slice(level).reduce((sum, total) => sum + total, 0);
  }

  /**
   * Whether an allocation may stop voluntarily: it serves nothing, or `needed` others serve at least as well. Comparing
   * with its own level lets a group be repaired whose instances all have the same fault.
   */
  mayStop(alloc: Allocation, needed: number): boolean {
    const real = this.#discounted.get(alloc.ID);
    if (real !== undefined) return this.atLeast(real) >= needed;
    const level = this.levelOf(alloc);
    return level === servingLevel.none || this.atLeast(level) - 1 >= needed;
  }

  /** Stops counting an allocation that the caller takes down. */
  remove(alloc: Allocation): void {
    const level = this.levelOf(alloc);
    this.#levels.delete(alloc.ID);
    if (this.#counted.delete(alloc.ID)) this.#totals[level] = (this.#totals[level] ?? 0) - 1;
  }
}
