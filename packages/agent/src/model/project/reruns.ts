// SPDX-License-Identifier: MPL-2.0
// Which finished services a change of a Compose project runs again: never one that the command has not selected. Pure.
//
// Example: `import` has exited with 0, and its definition has changed since. `compose up web` stores it as stopped, and
// only a command that selects `import` runs it again.

import type { Allocation, Job, TaskGroup } from '@serai/api';
import { findTaskGroup, isTerminal } from '../alloc.ts';
import {
  exitedByItself,
  groupRelease,
  hasFinished,
  hasRunOnce,
  mayFinish,
  runsOnce,
} from '../release/release.ts';
import { tasksUpdated } from '../tasks-updated.ts';
import type { ScopeRequest } from './scope.ts';
import { isStoppedGroup, withStops } from './stops.ts';

interface Before {
  readonly current: Job;
  readonly allocs: readonly Allocation[];
  /** The groups that belong to a profile. If that is unknown, any may. */
  readonly optional: readonly string[] | undefined;
}

/** Returns those of the named groups that have run to their end in the current version, and have no instance left. */
export function finishedGroups(
  current: Job | undefined,
  allocs: readonly Allocation[],
  names: readonly string[],
): string[] {
  return names.filter((name) => {
    const group = findTaskGroup(current, name);
    const own = allocs.filter(({ TaskGroup }) => TaskGroup === name);
    if (!current || !group || !own.every(isTerminal)) return false;
    return runsOnce(group) ? hasRunOnce(current, group, own) : own.some(hasFinished);
  });
}

/** Whether a command selects a service of the next version `job`. */
function isSelected(
  job: Job,
  { current, optional }: Before,
  request: ScopeRequest,
  group: TaskGroup,
): boolean {
  if (request.kind === 'release') return !request.kept.includes(group.Name);
  // Other commands apply to the whole project, which means all services without a Compose profile.
  // `optional` lists those with one. If it is undefined, any may have one.
  const hasNoProfile = optional?.includes(group.Name) === false;
  if (hasNoProfile) return true;
  if (request.kind === 'rollback') return false;
  const isRestarted = (groupRelease(job, group.Name)?.RecreateVersion ?? 0) > current.Version;
  const isScaled = group.Count !== findTaskGroup(current, group.Name)?.Count;
  return isRestarted || isScaled;
}

/** Whether the next version `job` would start a service again that has exited by itself. */
function wouldRunAgain(job: Job, { current, allocs }: Before, group: TaskGroup): boolean {
  if (group.Count <= 0 || !mayFinish(group) || runsOnce(group)) return false;
  const own = allocs.filter(({ TaskGroup }) => TaskGroup === group.Name);
  const hasExited = own.some(({ TaskStates }) => Object.values(TaskStates ?? {}).some(exitedByItself));
  if (!hasExited || !own.every(isTerminal)) return false;
  const wasStopped = current.Stop || !findTaskGroup(current, group.Name)?.Count;
  return wasStopped || tasksUpdated(job, current, group.Name);
}

/** Returns the next job version with the finished services stopped that it would otherwise rerun, except those selected. */
export function withoutReruns(job: Job, before: Before, request: ScopeRequest): Job {
  const unwanted = (job.TaskGroups ?? []).filter(
    (group) => !isSelected(job, before, request, group) && wouldRunAgain(job, before, group),
  );
  if (unwanted.length === 0) return job;
  return withStops(job, (group) => unwanted.includes(group) || isStoppedGroup(group));
}
