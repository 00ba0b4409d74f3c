// SPDX-License-Identifier: MPL-2.0
// Job dependencies (`depends_on`): a service or system job must be healthy, and a batch job complete.

import type { Allocation, Job, TaskGroup, UnmetDependency } from '@serai/api';
import {
  availabilityOf,
  exceededRunLimit,
  hasFinished,
  isFailing,
  isParameterized,
  isPeriodic,
  isTerminal,
  mayFinish,
  runsOnce,
  tasksUpdated,
} from '#model';
import type { StateView } from './fleet/state-view.ts';
import { stopReason } from './reconcile/result.ts';

type DependencyState = Pick<
  StateView,
  'job' | 'node' | 'allocsByJob' | 'reportedChecks' | 'latestDeployment'
>;

const isBatch = ({ Type }: Job): boolean => Type === 'batch' || Type === 'sysbatch';

/** Returns the first job in `depends_on` that a new allocation of this group must wait for, if any. */
export function unmetDependency(
  state: DependencyState,
  job: Job,
  group: TaskGroup,
): UnmetDependency | undefined {
  if (!job.DependsOn?.length) return undefined;
  // A completed job is a one-time step. It may be run again or purged without holding up replacements.
  const ids = hasRunUnchanged(state, job, group)
    ? longRunningDependencies(state, job).map(({ ID }) => ID)
    : job.DependsOn;
  for (const JobID of ids) {
    const Message = dependencyWaitMessage(state, job.Namespace, JobID);
    if (Message !== undefined) return { JobID, Message };
  }
  return undefined;
}

/** Returns the service and system jobs in a job's `depends_on` that exist. */
export function longRunningDependencies(state: Pick<StateView, 'job'>, job: Job): Job[] {
  return (job.DependsOn ?? [])
    .flatMap((id) => state.job(job.Namespace, id) ?? [])
    .filter((it) => !isBatch(it));
}

/** How the message ends while a dependency is starting or running. Evaluations store it. */
const ordinaryWaits = { healthy: ' to be healthy', complete: ' to complete' };

/** Says why the jobs that depend on this one have to wait. Returns undefined if it is healthy or complete. */
export function dependencyWaitMessage(
  state: DependencyState,
  namespace: string,
  id: string,
): string | undefined {
  const job = state.job(namespace, id);
  const waiting = `waiting for job ${JSON.stringify(id)}`;
  if (!job) return `${waiting}, which does not exist`;
  if (job.Stop) return `${waiting}, which is stopped`;
  if (isPeriodic(job) || isParameterized(job)) return `${waiting}, which only launches other jobs`;
  if (!isBatch(job)) {
    const groups = healthyAllocsByGroup(state, job);
    if (groups.length > 0 && groups.every((allocs) => allocs.length > 0)) return undefined;
    return groups.length > 0 ? waiting + ordinaryWaits.healthy : `${waiting}, which is scaled to zero`;
  }
  if (job.Status !== 'dead') return waiting + ordinaryWaits.complete;
  if (hasBatchJobFailed(state, job)) return `${waiting}, which failed`;
  return hasBatchJobTimedOut(state, job) ? `${waiting}, which exceeded its max_run_duration` : undefined;
}

/** Whether a batch job has ended with an allocation that is `complete` only because it exceeded `max_run_duration`. */
export function hasBatchJobTimedOut(state: DependencyState, job: Job): boolean {
  return (
    isBatch(job) &&
    job.Status === 'dead' &&
    lastAttempts(state.allocsByJob(job.Namespace, job.ID)).some(({ TaskStates }) =>
      exceededRunLimit(Object.values(TaskStates ?? {})),
    )
  );
}

/** Whether a job is a batch job that has ended without completing all of its allocations. */
export function hasBatchJobFailed(state: DependencyState, job: Job): boolean {
  return (
    isBatch(job) &&
    job.Status === 'dead' &&
    lastAttempts(state.allocsByJob(job.Namespace, job.ID)).some(
      ({ ClientStatus, DesiredDescription }) =>
        ClientStatus !== 'complete' || DesiredDescription === stopReason.notReplaced,
    )
  );
}

/** Whether a job waits for one that is starting or running, as opposed to one that failed, is stopped or is missing. */
export function isOrdinaryWait({ Message }: UnmetDependency): boolean {
  return Object.values(ordinaryWaits).some((ending) => Message.endsWith(ending));
}

/** Returns the healthy allocations of each group of a job that should be running, as the cluster state knows them. */
export function healthyAllocsByGroup(state: DependencyState, job: Job): Allocation[][] {
  const allocs = state.allocsByJob(job.Namespace, job.ID);
  const healthy = allocs.filter(
    (alloc) =>
      !isTerminal(alloc) &&
      alloc.ClientStatus === 'running' &&
      !alloc.DesiredTransition.AwaitsDump &&
      isPastFirstDeployment(state, alloc) &&
      state.node(alloc.NodeID)?.Status === 'ready' &&
      !isFailing(availabilityOf(state, alloc)),
  );
  const byGroup = Map.groupBy(healthy, ({ TaskGroup }) => TaskGroup);
  const finished = new Set(allocs.filter(hasFinished).map(({ TaskGroup }) => TaskGroup));
  return (job.TaskGroups ?? [])
    .filter((group) => group.Count > 0 && !runsOnce(group) && !(mayFinish(group) && finished.has(group.Name)))
    .map(({ Name }) => byGroup.get(Name) ?? []);
}

/** During its first deployment, an allocation must pass `min_healthy_time`. After it, only its current health counts. */
function isPastFirstDeployment(state: DependencyState, alloc: Allocation): boolean {
  const healthy = alloc.DeploymentStatus?.Healthy;
  if (alloc.DeploymentID === '' || healthy === true || isUpdatedInPlace(alloc)) return true;
  // An allocation that misses `healthy_deadline` after a reboot stays marked as unhealthy, even once it runs.
  const latest = state.latestDeployment(alloc.Namespace, alloc.JobID);
  return healthy === false && (latest?.ID !== alloc.DeploymentID || latest.Status === 'successful');
}

const isUpdatedInPlace = ({ Job, CreateIndex }: Allocation): boolean =>
  (Job?.JobModifyIndex ?? 0) > CreateIndex;

/** Returns the last attempt of every allocation of each group's newest version. */
function lastAttempts(allocs: readonly Allocation[]): Allocation[] {
  const newest = new Map<string, number>();
  for (const { TaskGroup, Job } of allocs)
    newest.set(TaskGroup, Math.max(newest.get(TaskGroup) ?? 0, Job?.Version ?? 0));
  return allocs.filter(
    ({ TaskGroup, Job, NextAllocation }) => Job?.Version === newest.get(TaskGroup) && !NextAllocation,
  );
}

/** Whether the group has had an allocation with the tasks of this version. */
function hasRunUnchanged(state: DependencyState, job: Job, { Name }: TaskGroup): boolean {
  const versions = new Map<number, Job>();
  for (const { TaskGroup, Job } of state.allocsByJob(job.Namespace, job.ID))
    if (Job && TaskGroup === Name) versions.set(Job.Version, Job);
  return versions.values().some((earlier) => !tasksUpdated(job, earlier, Name));
}
