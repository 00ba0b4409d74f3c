// SPDX-License-Identifier: MPL-2.0
// What a release keeps from the project's current job: unselected groups, pushed images and scaled counts. Pure.

import type { Job, ReleaseOptions, Task } from '@serai/api';
import { AppError } from '#base';
import {
  findTaskGroup,
  hasSharedGroups,
  mapGroups,
  mapTasks,
  parsePushedReference,
  pushedImageOf,
  runsOnce,
  tasksOf,
  withCounts,
  withStop,
} from '#model';
import type { ProjectRow } from '#state';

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

  return mapGroups({ ...job, TaskGroups: groups }, (own) => {
    const { Name } = own;
    if (!names.includes(Name)) return own;
    const group = findTaskGroup(current, Name);
    if (!group) throw new AppError('conflict', `another release has removed ${Name}: run "compose up" again`);
    const { DependsOn: all, ...rest } = current?.Stop ? withStop(group, true) : group;
    const DependsOn = all?.filter((other) => groups.some((each) => each.Name === other.Name));
    return DependsOn?.length ? { ...rest, DependsOn } : rest;
  });
}

/** Gives the named tasks the pushed image that the project has now under the same name. Another release may have replaced it. */
export function withKeptImages(job: Job, current: Job | undefined, names: readonly string[]): Job {
  const nameOf = (task: Task): string | undefined => parsePushedReference(pushedImageOf(task) ?? '')?.name;
  const images = new Map(tasksOf(current).map((task) => [nameOf(task), pushedImageOf(task)]));
  return mapTasks(job, (task) => {
    const image = names.includes(task.Name) && nameOf(task) && images.get(nameOf(task));
    return image ? { ...task, Config: { ...task.Config, image } } : task;
  });
}

/** Returns a job whose services keep a higher count that they were scaled to, unless the files set their count. */
export function withKeptCounts(
  job: Job,
  current: Job | undefined,
  project: ProjectRow | undefined,
  { FixedCounts }: ReleaseOptions,
): Job {
  return withCounts(job, (group) => {
    if (FixedCounts?.includes(group.Name) || group.Scaling || runsOnce(group) || hasSharedGroups(current))
      return undefined;
    const before =
      findTaskGroup(current, group.Name) ?? project?.Services?.find(({ Service }) => Service === group.Name);
    return Math.max(group.Count, before?.Count ?? 0);
  });
}
