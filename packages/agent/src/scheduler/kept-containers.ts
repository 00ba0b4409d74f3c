// SPDX-License-Identifier: MPL-2.0
// Decides which allocation starts the containers of an earlier one again, and how long a node keeps them for it. An
// instance of a Compose service keeps its containers until its definition changes, or it moves or is removed. Pure.

import type { Allocation, Job, TaskGroup } from '@serai/api';
import {
  allocIndex,
  findTaskGroup,
  groupRelease,
  isProjectJob,
  isRecreated,
  isServerTerminal,
  isSinceStart,
  isTerminal,
  runsOnce,
  tasksUpdated,
} from '#model';
import { stopReason } from './reconcile/result.ts';

/** Whether a group's containers outlive its allocations. A run-once service gets new ones for each run. */
export const keepsContainers = (job: Job, group: TaskGroup): boolean =>
  isProjectJob(job) && Boolean(job.Release) && !runsOnce(group);

/** The reasons for which an allocation stops in favor of another one with its name, which may be older. */
const supersededReasons: readonly string[] = [
  stopReason.updating,
  stopReason.surgeFailed,
  stopReason.reconnected,
];

/** Whether an allocation was stopped before it could take over from an older one, which ran at least as long. */
const gaveWayTo = (old: Allocation, alloc: Allocation): boolean =>
  isServerTerminal(alloc) &&
  !alloc.DeploymentStatus?.Healthy &&
  old.CreateIndex < alloc.CreateIndex &&
  old.NextAllocation === '' &&
  (!isServerTerminal(old) || old.AllocModifyIndex >= alloc.AllocModifyIndex);

/** Returns an instance's newest allocation among its job's `allocs`, skipping those stopped in favor of another one. */
export function latestOfInstance(allocs: readonly Allocation[], name: string): Allocation | undefined {
  const own = allocs
    .filter(
      ({ Name, DesiredDescription }) => Name === name && !supersededReasons.includes(DesiredDescription),
    )
    .sort((a, b) => b.CreateIndex - a.CreateIndex);
  return own.find((alloc) => !own.some((old) => gaveWayTo(old, alloc)));
}

/** Whether an allocation's successor on the same node reuses its containers. Only reusable ones have a `FirstAllocation`. */
export function passesContainersOn(alloc: Allocation, job: Job): boolean {
  if (!alloc.FirstAllocation || !alloc.Job || !isSinceStart(alloc, job)) return false;
  if (isRecreated(alloc, job) && !groupRelease(job, alloc.TaskGroup)?.IsRestart) return false;
  return !tasksUpdated(job, alloc.Job, alloc.TaskGroup);
}

/**
 * Whether an allocation's node must keep its containers: it runs, or its instance may start again. A changed definition
 * counts only once it has an allocation, since its release may yet be undone.
 */
export function holdsContainers(
  state: {
    job(namespace: string, id: string): Job | undefined;
    allocsByJob(namespace: string, jobId: string): readonly Allocation[];
  },
  alloc: Allocation,
): boolean {
  const hasReusableContainers = Boolean(alloc.FirstAllocation);
  if (!hasReusableContainers) return false;
  if (!isTerminal(alloc)) return true;
  const job = state.job(alloc.Namespace, alloc.JobID);
  const group = findTaskGroup(job, alloc.TaskGroup);
  if (!job || !group || job.Stop || !isSinceStart(alloc, job)) return false;
  if (allocIndex(alloc.Name) >= (group.Count || (group.StoppedCount ?? 0))) return false;
  return latestOfInstance(state.allocsByJob(job.Namespace, job.ID), alloc.Name)?.ID === alloc.ID;
}
