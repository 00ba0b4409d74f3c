// SPDX-License-Identifier: MPL-2.0
// Replaces the outdated allocations of a group in a rolling update.

import type { Allocation, Job } from '@serai/api';
import {
  drainsLikeUpdate,
  isHealthyReplica,
  isTerminal,
  replicatedVolume,
  ServingCount,
  servingLevel,
  spareReplicas,
  updateSurge,
} from '#model';
import { without } from './alloc-lists.ts';
import { hasUpdateStrategy } from './deployment-progress.ts';
import type { GroupAllocs, GroupContext } from './group-allocs.ts';
import { stopReason } from './result.ts';
import { updateOrder } from './update-limit.ts';
import { inVersion } from './versions.ts';

/** A group's allocations, and those among them that only a replacement can update. */
type WithOutdated = GroupAllocs & { readonly destructive: readonly Allocation[] };

/**
 * Replaces up to `limit` outdated allocations, as far as enough others serve, and returns them. `deferred` counts the new
 * instances that can only be placed afterward.
 */
export function replaceOutdated(
  context: GroupContext,
  sets: WithOutdated,
  { limit, deferred }: { readonly limit: number; readonly deferred: number },
): Allocation[] {
  const { collected, group, allocs } = context;
  const { checks = {} } = context.input;
  const isReplicated = replicatedVolume(group) !== undefined;
  const surge = updateSurge(group);
  const leaving = allocs.filter((alloc) => alloc.DesiredTransition.Surge);
  const serving = new ServingCount(checks, [...new Set([...sets.untainted, ...leaving])], group.Update);
  const needed = isReplicated ? 0 : neededDuringUpdate(context, sets) - deferred;

  // A replicated group goes by its majority instead, and pauses while a member that it has updated is unavailable.
  const isUnavailable = (alloc: Allocation): boolean =>
    alloc.DeploymentID === collected.progress.activeId && serving.levelOf(alloc) < servingLevel.full;
  let spare = sets.untainted.some(isUnavailable) ? 0 : spareReplicas(checks, group, sets.untainted);

  const replaced: Allocation[] = [];
  for (const alloc of updateOrder(sets.destructive, { allocs, checks, serving })) {
    if (replaced.length >= limit) break;
    if (!serving.mayStop(alloc, needed)) continue;
    if (isReplicated && isHealthyReplica(checks, alloc) && spare-- <= 0) continue;
    if (surge === 0 || sets.surge?.isExpendable(alloc))
      collected.place({ name: alloc.Name, group, previous: alloc, stopPrevious: stopReason.updating });
    else if (sets.surge?.take(surge)) placeBeside(context, alloc, undefined);
    else continue;
    serving.remove(alloc);
    replaced.push(alloc);
  }
  return replaced;
}

/**
 * Returns how many instances must serve while an update replaces another. It does not wait for those that nothing will
 * replace: disconnected ones that keep their place, and those that have ended for good.
 */
function neededDuringUpdate({ group }: GroupContext, sets: WithOutdated): number {
  if (!hasUpdateStrategy(group)) return 0;
  const replaceable = [...sets.destructive, ...sets.rescheduleLater.map(({ alloc }) => alloc)];
  const ended = without(
    sets.untainted.filter((alloc) => isTerminal(alloc) && alloc.FollowupEvalID === ''),
    replaceable,
  );
  const limit = updateSurge(group) || (group.Update?.MaxParallel ?? 0);
  return group.Count - sets.absent.length - ended.length - limit;
}

/**
 * Places a surge replacement. It has no `previous`, for whose exit its client would wait.
 * `isSpare` is whether the group can do without the allocation.
 */
export function placeBeside(
  context: GroupContext,
  alloc: Allocation,
  job: Job | undefined,
  isSpare = true,
): void {
  const version = inVersion(context, job);
  const isDrained = alloc.DesiredTransition.Migrate && context.input.tainted.get(alloc.NodeID)?.DrainStrategy;
  const mayStopFirst = isSpare && isDrained && drainsLikeUpdate(context.job, version.group);
  context.collected.place({
    name: alloc.Name,
    surge: alloc,
    ...version,
    ...(mayStopFirst && { mayStopFirst }),
  });
  context.counts.surge++;
}
