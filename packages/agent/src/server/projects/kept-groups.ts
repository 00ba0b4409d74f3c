// SPDX-License-Identifier: MPL-2.0
// A release of some services, which leaves the others as they are when it has its turn. Pure.

import type { Job, ReleaseOptions, TaskGroup } from '@serai/api';
import { AppError } from '#base';
import { findTaskGroup, withStop } from '#model';

/** Returns a job without these groups. */
export const withoutGroups = (job: Job, names: readonly string[]): Job => ({
  ...job,
  TaskGroups: (job.TaskGroups ?? []).filter(({ Name }) => !names.includes(Name)),
});

/** Returns the groups that a release leaves alone, including those that were added since its files were converted. */
export function keptGroupsOf(job: Job, current: Job | undefined, options: ReleaseOptions): string[] {
  const others = options.KeepsOtherGroups ? (current?.TaskGroups ?? []).map(({ Name }) => Name) : [];
  const added = others.filter((name) => !findTaskGroup(job, name) && !options.RemovedGroups?.includes(name));
  return [...(options.KeptGroups ?? []), ...added];
}

/** Takes the named groups from the current job. If that is down, they stay stopped. */
export function withKeptGroups(job: Job, current: Job | undefined, names: readonly string[]): Job {
  const added = (current?.TaskGroups ?? []).filter(
    ({ Name }) => names.includes(Name) && !findTaskGroup(job, Name),
  );
  const groups = [...(job.TaskGroups ?? []), ...added];
  const kept = ({ Name }: TaskGroup): TaskGroup => {
    const group = findTaskGroup(current, Name);
    if (!group)
      throw new AppError('conflict', `another release has removed ${Name}: run "serai compose up" again`);
    const { DependsOn: all, ...rest } = current?.Stop ? withStop(group, true) : group;
    const DependsOn = all?.filter((other) => groups.some((each) => each.Name === other.Name));
    return DependsOn?.length ? { ...rest, DependsOn } : rest;
  };
  return {
    ...job,
    TaskGroups: groups.map((group) => (names.includes(group.Name) ? kept(group) : group)),
  };
}
