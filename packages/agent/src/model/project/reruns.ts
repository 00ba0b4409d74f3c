// SPDX-License-Identifier: MPL-2.0
// Which finished services a change of a Compose project runs again: never one that the command has not selected. Pure.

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

/** Returns the next version with the finished services stopped that it would run again, unless the request selects them. */
export function withoutReruns(job: Job, { current, allocs, optional }: Before, request: ScopeRequest): Job {
  const isSelected = ({ Name, Count }: TaskGroup): boolean => {
    if (request.kind === 'release') return !request.kept.includes(Name);
    if (optional?.includes(Name) === false) return true;
    const isRestarted = (groupRelease(job, Name)?.RecreateVersion ?? 0) > current.Version;
    return request.kind === 'change' && (isRestarted || Count !== findTaskGroup(current, Name)?.Count);
  };
  const wouldRun = ({ Name }: TaskGroup): boolean =>
    current.Stop || !findTaskGroup(current, Name)?.Count || tasksUpdated(job, current, Name);
  const hasRunToEnd = ({ Name }: TaskGroup): boolean => {
    const own = allocs.filter(({ TaskGroup }) => TaskGroup === Name);
    return (
      own.every(isTerminal) &&
      own.some(({ TaskStates }) => Object.values(TaskStates ?? {}).some(exitedByItself))
    );
  };

  const held = (job.TaskGroups ?? [])
    .filter((group) => group.Count > 0 && mayFinish(group) && !runsOnce(group))
    .filter((group) => !isSelected(group) && wouldRun(group) && hasRunToEnd(group));
  return held.length === 0 ? job : withStops(job, (group) => held.includes(group) || isStoppedGroup(group));
}
