// SPDX-License-Identifier: MPL-2.0
// What `depends_on`, `run` and `pin_images` mean for the groups of a service job and for their allocations. Pure.

import type { Allocation, GroupRelease, Job, Task, TaskGroup, TaskState } from '@serai/api';
import { clientStatus, findTaskGroup, isServerTerminal } from '../alloc.ts';
import { podmanArchivePath } from '../drivers/config/podman-values.ts';
import { isSameJob } from '../job-identity.ts';

/** Whether a group runs once per release, and must succeed for the deployment to go on. */
export const runsOnce = (group: Pick<TaskGroup, 'Run'> | undefined): boolean => group?.Run === 'once';

/** Whether a group of a service job is finished, and not restarted, once its tasks exit with 0. */
export const mayFinish = (group: Pick<TaskGroup, 'Run'> | undefined): boolean => Boolean(group?.Run);

/** Whether a group has a setting that adds a step to its job's deployments. */
export const hasReleaseStep = ({ DependsOn, Run, Update }: TaskGroup): boolean =>
  Boolean(DependsOn?.length || Run || Update?.PinImages);

/** Returns what the servers have recorded about a group in a job version. */
export const groupRelease = (job: Job | null | undefined, group: string): GroupRelease | undefined =>
  job?.Release?.Groups?.[group];

/** Returns the groups of a job version whose images have yet to be pulled. Until then, the version gets no allocations. */
export function groupsToPull(job: Job): TaskGroup[] {
  return job.Release ? (job.TaskGroups ?? []).filter(({ Name }) => groupRelease(job, Name)?.Pull) : [];
}

/** Returns the image that a task is pinned to: '' until it has been pulled, and undefined if it is not pinned. */
export const pinnedReference = (
  job: Job | null | undefined,
  group: string,
  task: string,
): string | undefined => groupRelease(job, group)?.Images?.[task]?.Reference;

/** The keys of a container's `config` that say which image it is and how to pull it. */
const imageKeys = ['image', 'auth', 'auth_soft_fail', 'force_pull', 'image_pull_timeout', 'socket'];

/** Returns the part of a task's `config` with which a node pulls its image. */
export const imageConfigOf = ({ Config }: Task): Record<string, unknown> =>
  Object.fromEntries(Object.entries(Config ?? {}).filter(([key]) => imageKeys.includes(key)));

/** Whether a task runs a container image. */
export const isContainerTask = ({ Driver }: Task): boolean => Driver === 'docker' || Driver === 'podman';

/** Whether a node can pull a task's image before the task has an allocation, with its files and variables. */
export function isPinnable(task: Task): boolean {
  const image = task.Config?.['image'];
  return (
    isContainerTask(task) &&
    typeof image === 'string' &&
    !task.Config?.['load'] &&
    podmanArchivePath(image) === undefined &&
    !JSON.stringify(imageConfigOf(task)).includes('${')
  );
}

/** Whether an allocation of a group with `run` has done its work: its main tasks exited with 0, and were not stopped. */
export function hasFinished(alloc: Allocation): boolean {
  if (alloc.ClientStatus !== clientStatus.complete || isServerTerminal(alloc)) return false;
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  if (!group || !mayFinish(group)) return false;
  const leaders = (group.Tasks ?? []).filter(({ Leader }) => Leader);
  const deciding = leaders.length > 0 ? leaders : (group.Tasks ?? []).filter(({ Lifecycle }) => !Lifecycle);
  return deciding.every(({ Name }) => exitedByItself(alloc.TaskStates?.[Name]));
}

/** Whether a task exited with 0. A client also reports `complete` for tasks that it killed, such as on a disconnected node. */
export function exitedByItself(state: TaskState | undefined): boolean {
  const end = state?.Events?.findLast(({ Type }) => Type === 'Terminated' || Type === 'Killed');
  return end?.Type === 'Terminated' && end.ExitCode === 0;
}

/** Whether an allocation of a group with `run = "once"` belongs to the run that a job version needs. */
export function isOfSameRun(alloc: Pick<Allocation, 'Job' | 'TaskGroup'>, job: Job): boolean {
  const { Job: ran, TaskGroup: name } = alloc;
  return isSameJob(ran, job) && groupRelease(ran, name)?.RunID === groupRelease(job, name)?.RunID;
}

/** Whether a group with `run = "once"` has nothing left to do for a job version. `allocs` may include other groups'. */
export function hasRunOnce(job: Job, { Name, Count }: TaskGroup, allocs: readonly Allocation[]): boolean {
  return (
    Count === 0 ||
    groupRelease(job, Name)?.HasRun === true ||
    allocs.some((alloc) => alloc.TaskGroup === Name && isOfSameRun(alloc, job) && hasFinished(alloc))
  );
}

/** Whether an allocation belongs to a job since it was last started. */
export function isSinceStart({ Job: ran }: Pick<Allocation, 'Job'>, job: Job): boolean {
  return ran !== null && isSameJob(ran, job) && ran.Version >= (job.Release?.StartVersion ?? 0);
}

/** Returns the names of these groups, and of all that they depend on, directly or not. */
export function withDependencies(job: Job, groups: Iterable<string>): Set<string> {
  const names = new Set(groups);
  // A set's iterator also visits the entries that are added on the way.
  for (const name of names) for (const { Name } of findTaskGroup(job, name)?.DependsOn ?? []) names.add(Name);
  return names;
}

/** Whether a job version replaces an allocation on request, even if its tasks are the same. */
export const isRecreated = ({ Job: ran, TaskGroup: name }: Allocation, job: Job): boolean =>
  (ran?.Version ?? 0) < (groupRelease(job, name)?.RecreateVersion ?? 0);

/** Whether a job version's deployment leaves a group out, so that its allocations keep their earlier version. */
export const isSkippedGroup = (job: Job, name: string): boolean =>
  job.Release?.OnlyStops
    ? Boolean(findTaskGroup(job, name)?.Count)
    : groupRelease(job, name)?.HeldVersion === job.Version;
