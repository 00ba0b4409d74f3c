// SPDX-License-Identifier: MPL-2.0
// Rules for the job of a Compose project. Pure.

import type { Allocation, Input, Job, JobSpec, TaskGroup, TaskState } from '@serai/api';
import { findTaskGroup, isTerminal } from '../alloc.ts';
import { isComposeJob } from '../healthcheck.ts';
import { findServiceGroup, mapGroups, tasksOf } from '../job-parts.ts';
import { composeCommand } from '../job-terms.ts';
import { runsOnce } from '../release/release.ts';
import { noMemoryLimit, noOversubscriptionWarning } from '../resources.ts';
import { isScheduledGroup } from '../service-schedule.ts';
import { hasSharedGroups, sharedGroupsProblem } from './legacy.ts';
import { dataChangingGroup } from './mounts.ts';
import { withSharedFiles } from './shared-data.ts';
import { withStop } from './stops.ts';

/** Whether a job is that of a Compose project, and not one of its one-off runs. */
export const isProjectJob = (job: Job | undefined): boolean => isComposeJob(job) && job?.ParentID === '';

/** Returns the lock that makes the operations of a project run one at a time. */
export const projectLock = ({ Namespace, ID }: Pick<Job, 'Namespace' | 'ID'>): string =>
  `project/${Namespace}/${ID}`;

/**
 * Whether a project must stop before an update, because old and new tasks could write the same data or not reach each
 * other.
 */
export const mustStopBetween = (previous: Job, next: Job): boolean =>
  (hasSharedGroups(previous) !== hasSharedGroups(next) && tasksOf(previous).length > 1) ||
  dataChangingGroup(previous.TaskGroups ?? [], next.TaskGroups ?? []) !== undefined;

/** Returns the name of a group with `run = "once"` whose run is under way. */
export const runningMigration = (allocs: readonly Allocation[]): string | undefined =>
  allocs.find((alloc) => !isTerminal(alloc) && runsOnce(findTaskGroup(alloc.Job, alloc.TaskGroup)))
    ?.TaskGroup;

/** Whether a group is one instance that clients reach at a fixed port of its node. */
export const hasFixedAddress = ({ Count, Networks }: TaskGroup): boolean =>
  Count <= 1 && (Networks ?? []).some(({ Mode, ReservedPorts }) => Mode === 'host' || ReservedPorts?.length);

/** Returns why a service can't have this many replicas, or undefined if it can. */
export function scalingProblem(job: Job, service: string, count: number): string | undefined {
  const group = findServiceGroup(job, service);
  if (!group) return `there is no service ${JSON.stringify(service)}`;
  if (hasSharedGroups(job)) return sharedGroupsProblem;
  if (group.Name !== service) return `${service} shares the network of ${group.Name}: scale that service`;
  if (isScheduledGroup(group))
    return `${service} runs on a schedule: pause that with "${composeCommand(job, `stop ${service}`)}"`;
  if (count > 1 && runsOnce(group)) return `${service} runs once per release`;
  return count > (group.Scaling?.Max ?? Infinity)
    ? `${service} writes to a volume, which a second instance could corrupt. If that is safe, set "deploy.replicas" in the Compose file`
    : undefined;
}

/** Returns a job with the counts that `countOf` gives its groups. A group that gets a count is no longer stopped. */
export const withCounts = (job: Job, countOf: (group: TaskGroup) => number | undefined): Job =>
  mapGroups(job, (group) => {
    const Count = countOf(group);
    if (Count === undefined) return group;
    const started = withStop(group, false);
    return isScheduledGroup(group) ? started : withSharedFiles({ ...started, Count });
  });

/** Returns why a release must not empty variables that have a value, or undefined. `places` says where to set them. */
export function lostVariablesError(
  unset: readonly string[],
  filled: readonly string[],
  places: string,
): string | undefined {
  const lost = unset.filter((name) => filled.includes(name));
  if (lost.length === 0) return undefined;
  const [subject, them] =
    lost.length === 1
      ? [`the variable ${lost[0]} is unset, but has a value`, 'it']
      : [`the variables ${lost.join(', ')} are unset, but have values`, 'them'];
  const emptied = lost.map((name) => `${name}=`).join(' ');
  return `${subject} in the current release: set ${them} ${places}. To make ${them} empty on purpose, set ${emptied}`;
}

const imageNameSlug = (text: string): string =>
  text
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-|-$/g, '') || 'x';

/** Returns the name under which a service's image or files are pushed. */
export const pushedNameOf = (job: string, service: string, content: 'image' | 'files'): string =>
  `${imageNameSlug(job)}/${imageNameSlug(service)}${content === 'files' ? ':files' : ''}`;

/** Returns the exit code of a task that has ended by itself with an error, or else undefined. */
export function errorExitCode({ State, Events }: Pick<TaskState, 'State' | 'Events'>): number | undefined {
  const last = Events?.findLast(({ Type }) => ['Terminated', 'Killed', 'Started'].includes(Type));
  return State === 'dead' && last?.Type === 'Terminated' ? last.ExitCode || undefined : undefined;
}

/** Whether a task has crashed in an allocation that has not become healthy in its deployment. */
export function crashedDuringDeployment(alloc: Allocation, task: string): boolean {
  const { DeploymentID, DeploymentStatus, NextAllocation, TaskStates } = alloc;
  if (!DeploymentID || DeploymentStatus?.Healthy || NextAllocation) return false;
  return (
    TaskStates?.[task]?.Events?.some(({ Type, ExitCode }) => Type === 'Terminated' && ExitCode !== 0) === true
  );
}

/**
 * Whether a task may use more memory than it reserves. With `off`, the scheduler kills it above its reservation. With
 * `refused`, the namespace's quota has the servers reject such a task.
 */
export type Oversubscription = 'on' | 'off' | 'refused';

/** How the warning begins that a quota doesn't count all of a task's memory. */
export const uncountedMemoryWarning = 'The quota counts only the reserved memory of';

/** Reads the warnings from the validation of `oversubscriptionProbe`. */
export function oversubscriptionIn(warnings: string): Oversubscription {
  if (warnings.includes(noOversubscriptionWarning)) return 'off';
  return warnings.includes(uncountedMemoryWarning) ? 'refused' : 'on';
}

/** Returns a job whose validation warns unless memory can be oversubscribed. A tenant's token can't read that setting. */
export function oversubscriptionProbe(ID: string): Input<JobSpec> {
  const Resources = { MemoryMB: 128, MemoryMaxMB: noMemoryLimit };
  const Tasks = [{ Name: 'probe', Driver: 'docker', Config: { image: 'probe:1' }, Resources }];
  return { ID, Name: ID, TaskGroups: [{ Name: 'probe', Tasks }] };
}

/** Maximum `stop_grace_period` in milliseconds on a node that sets no `max_kill_timeout`. Then the container is killed. */
export const maxStopGraceMs = 3_600_000;
