// SPDX-License-Identifier: MPL-2.0
// Reconciles a group with `run = "once"`. Each job version that needs its run makes one attempt, in its deployment, and
// never beside an earlier one. The deployment watcher fails the deployment if that attempt does not succeed.

import type { Allocation } from '@serai/api';
import {
  allocName,
  clientStatus,
  hasRunOnce,
  isClientTerminal,
  isOfSameRun,
  isOfVersion,
  isServerTerminal,
  isTerminal,
} from '#model';
import { newDeploymentState, withPlacementDeadline } from './deployment-progress.ts';
import type { GroupContext } from './group-allocs.ts';
import { DesiredCounts, lostStop, type Stop, stopReason } from './result.ts';
import { isUnreachable } from './taint.ts';

type RunContext = Omit<GroupContext, 'state' | 'counts'>;

/**
 * Starts a group's run if it is needed and the group does not `wait`. Returns whether the run has succeeded, or what it
 * is waiting for.
 */
export function reconcileRun(context: RunContext, wait: string | undefined): boolean | string {
  const { input, job, group, allocs, collected } = context;
  const { progress } = collected;
  const counts = new DesiredCounts();
  const isDone = hasRunOnce(job, group, allocs);
  let isUnderWay = allocs.some((alloc) => isOfVersion(alloc, job));
  let isPreviousStopping = false;
  for (const alloc of allocs) {
    const isOutdated = wait === undefined && (isDone || !isOfSameRun(alloc, job));
    const stop = stopOf(alloc, context, isOutdated);
    if (stop) {
      collected.stop(stop);
      counts.stop++;
    } else if (wait === undefined && !isTerminal(alloc) && !isOfVersion(alloc, job)) {
      // A version that changes only other groups takes the run over.
      collected.update(alloc);
      counts.inplace++;
      isUnderWay = true;
    }
    isPreviousStopping ||= !isClientTerminal(alloc) && !isUnreachable(alloc, input.tainted);
  }
  const isDue = !isDone && !isUnderWay && wait === undefined && !progress.paused;
  const isBlocked = isDue && isPreviousStopping && !input.evaluation.AnnotatePlan;
  if (isDue && !isBlocked) {
    collected.place({ name: allocName(job.ID, group.Name, 0), group });
    counts.place++;
  }
  if (counts.place + counts.inplace > 0 && !progress.stateOf(group.Name))
    progress.attach({
      job,
      group: group.Name,
      state: withPlacementDeadline({ ...newDeploymentState(group), DesiredTotal: 1 }, context, input),
      priority: input.evaluation.Priority,
      id: input.newId(),
    });
  collected.want(group.Name, counts);
  return wait ?? (isBlocked ? 'waiting for its previous run to stop' : isDone);
}

function stopOf(alloc: Allocation, context: RunContext, isOutdated: boolean): Stop | undefined {
  if (isServerTerminal(alloc)) return undefined;
  // The failure of an earlier version is history.
  if (alloc.ClientStatus === clientStatus.failed && !isOfVersion(alloc, context.job))
    return { alloc, description: stopReason.notNeeded };
  if (isClientTerminal(alloc)) return undefined;
  if (isUnreachable(alloc, context.input.tainted)) return lostStop(alloc);
  if (alloc.DesiredTransition.Migrate) return { alloc, description: stopReason.notReplaced };
  return isOutdated ? { alloc, description: stopReason.updating } : undefined;
}
