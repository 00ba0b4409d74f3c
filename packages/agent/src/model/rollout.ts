// SPDX-License-Identifier: MPL-2.0
// Reads the settings and state of zero-downtime rollouts: surge and rolling restarts.

import { type Allocation, allocRestartStatus, type Job, type TaskGroup } from '@serai/api';
import { isServerTerminal, isTerminal } from './alloc.ts';
import { isComposeJob } from './healthcheck.ts';
import { hasImageVolume } from './release/created-volumes.ts';
import { handsOver, handsOverVolumes } from './release/handover.ts';
import { runsOnce } from './release/release.ts';
import { solelyWrittenVolume } from './release/volume-writers.ts';

/** Name of the node attribute that changes with each boot of its machine. */
export const bootIdAttribute = 'unique.serai.boot_id';

/**
 * Returns a task group's `surge`: how many allocations beyond its count it may run during updates or drains, so that
 * replacements start before old ones stop. 0 if it sets none.
 */
export function groupSurge(group: TaskGroup | undefined): number {
  return Math.max(updateSurge(group), migrateSurge(group));
}

/** Returns the `surge` that applies to a task group's updates and restarts, or 0. A handover is a surge on one node. */
export const updateSurge = (group: TaskGroup | undefined): number =>
  handsOver(group) ? (group?.Update?.MaxParallel ?? 0) : usableSurge(group, group?.Update?.Surge);

/** Returns the `surge` that applies when a task group leaves a draining node, or 0. */
export const migrateSurge = (group: TaskGroup | undefined): number =>
  usableSurge(group, group?.Migrate?.Surge);

/**
 * Whether a group starts first in a drain because it does in an update. That holds for Compose services, whose files
 * have no `migrate` block. Unlike with `migrate.surge`, one whose replacement fits nowhere doesn't hold the drain up.
 */
export const drainsLikeUpdate = (job: Job | null, group: TaskGroup | undefined): boolean =>
  isComposeJob(job) && migrateSurge(group) === 0 && updateSurge(group) > 0 && !handsOverVolumes(group);

/** A group that runs once has nothing to keep serving, and some volumes have only one writer. */
function usableSurge(group: TaskGroup | undefined, surge = 0): number {
  if (surge <= 0 || !group || runsOnce(group)) return 0;
  return hasImageVolume(group) || solelyWrittenVolume(group) ? 0 : surge;
}

/** Whether a task group has a template with `change_mode = "rolling_restart"`. */
export function hasRollingTemplate(group: TaskGroup | undefined): boolean {
  return (group?.Tasks ?? []).some((task) =>
    task.Templates?.some(({ ChangeMode }) => ChangeMode === 'rolling_restart'),
  );
}

/** Whether a template with `change_mode = "restart"` in a main task could restart several instances of a group at once. */
export function restartsGroupAtOnce({ Type }: Pick<Job, 'Type'>, { Count, Tasks }: TaskGroup): boolean {
  return (
    (Type === 'system' || (Type === 'service' && Count > 1)) &&
    (Tasks ?? []).some(
      (task) => !task.Lifecycle && task.Templates?.some(({ ChangeMode }) => ChangeMode === 'restart'),
    )
  );
}

type WithRestart = { readonly DesiredTransition: Pick<Allocation['DesiredTransition'], 'Restart'> };

/** Whether the servers have told an allocation to restart now, as its turn in a rolling restart of its task group. */
export function isAllocRestarting(alloc: WithRestart): boolean {
  return alloc.DesiredTransition.Restart?.Status === allocRestartStatus.restarting;
}

/** Whether an allocation waits for its turn in a rolling restart. */
export function isAllocRestartQueued(alloc: WithRestart): boolean {
  return alloc.DesiredTransition.Restart?.Status === allocRestartStatus.queued;
}

/** Whether the replacement that a changed template asked for has failed, so that the allocation waits for another try. */
export function isAllocRestartRetried({ DesiredTransition: { Restart } }: WithRestart): boolean {
  return Restart?.Status === allocRestartStatus.failed && Restart.Automatic && Restart.Replace;
}

/** Whether the leader has yet to advance an allocation's rolling restart. */
export function isAllocRestartPending(alloc: WithRestart): boolean {
  return isAllocRestartQueued(alloc) || isAllocRestarting(alloc) || isAllocRestartRetried(alloc);
}

/**
 * Identifies the instance of a task group that an allocation and its replacements run: by name, or by node in a system
 * job, whose allocations all have the same name.
 */
export function instanceKey(alloc: Allocation): string {
  return alloc.Job?.Type === 'system' ? alloc.NodeID : alloc.Name;
}

/** Whether an allocation's in-place rolling restart has failed, and the allocation has not recovered since. */
export function isAllocBrokenByRestart(alloc: Allocation): boolean {
  const restart = alloc.DesiredTransition.Restart;
  return restart?.Status === allocRestartStatus.failed && !restart.Replace && !isTerminal(alloc);
}

/** Whether the servers have told an allocation to stop or restart, as opposed to its node. */
export const isStopOrdered = (alloc: Allocation): boolean =>
  isServerTerminal(alloc) || isAllocRestarting(alloc);
