// SPDX-License-Identifier: MPL-2.0
// A release of some services, which leaves the others as they are when it has its turn. Pure.

import type { Job, TaskGroup } from '@serai/api';
import { AppError } from '#base';
import { findTaskGroup, withStop } from '#model';

/** Returns a job without these groups. */
export const withoutGroups = (job: Job, names: readonly string[]): Job => ({
  ...job,
  TaskGroups: (job.TaskGroups ?? []).filter(({ Name }) => !names.includes(Name)),
});

/** Replaces the named groups with those of the current job. If that is down, they stay stopped. */
export function withKeptGroups(job: Job, current: Job | undefined, names: readonly string[]): Job {
  const kept = ({ Name }: TaskGroup): TaskGroup => {
    const group = findTaskGroup(current, Name);
    if (!group)
      throw new AppError('conflict', `another release has removed ${Name}: run "serai compose up" again`);
    const { DependsOn: all, ...rest } = current?.Stop ? withStop(group, true) : group;
    const DependsOn = all?.filter((other) => findTaskGroup(job, other.Name));
    return DependsOn?.length ? { ...rest, DependsOn } : rest;
  };
  return {
    ...job,
    TaskGroups: (job.TaskGroups ?? []).map((group) => (names.includes(group.Name) ? kept(group) : group)),
  };
}
