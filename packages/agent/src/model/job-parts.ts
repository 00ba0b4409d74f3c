// SPDX-License-Identifier: MPL-2.0
// Finds and changes the groups, tasks and volumes of a job. A Compose service is the task of the same name. Pure.

import type { Job, Task, TaskGroup, VolumeRequest } from '@serai/api';
/** Applies `change` to each group of a job. Returns the same object if none changes. */
export function mapGroups(job: Job, change: (group: TaskGroup) => TaskGroup): Job {
  const groups = job.TaskGroups ?? [];
  const changed = groups.map(change);
  return changed.every((group, i) => group === groups[i]) ? job : { ...job, TaskGroups: changed };
}

/** Returns the tasks of all of a job's groups. */
export const tasksOf = (job: Job | undefined): readonly Task[] =>
  (job?.TaskGroups ?? []).flatMap(({ Tasks }) => Tasks ?? []);

/** Returns the names of all of a job's tasks. */
export const serviceNames = (job: Job | undefined): string[] => tasksOf(job).map(({ Name }) => Name);

/** Returns the task that runs a Compose service. */
export const findServiceTask = (job: Job | undefined, service: string): Task | undefined =>
  tasksOf(job).find(({ Name }) => Name === service);

/** Returns the group that runs a Compose service. Services that share a network are in one group. */
export const findServiceGroup = (job: Job | undefined, service: string): TaskGroup | undefined =>
  job?.TaskGroups?.find(({ Tasks }) => Tasks?.some(({ Name }) => Name === service));

/** Returns a job without these groups. */
export const withoutGroups = (job: Job, names: readonly string[]): Job => ({
  ...job,
  TaskGroups: (job.TaskGroups ?? []).filter(({ Name }) => !names.includes(Name)),
});

/** Applies `change` to each task of a job. */
export const mapTasks = (job: Job, change: (task: Task) => Task): Job =>
  mapGroups(job, (group) => ({ ...group, Tasks: group.Tasks?.map(change) ?? null }));

/** Lists the `volume` blocks of all of a job's groups, with their labels. */
export const volumeBlocksOf = (job: Job | undefined): [label: string, volume: VolumeRequest][] =>
  (job?.TaskGroups ?? []).flatMap(({ Volumes }) => Object.entries(Volumes ?? {}));

/** Lists the `volume_mount` blocks of a group's tasks, each with its task's name and its `volume` block. */
export const volumeMountsOf = ({ Tasks, Volumes }: TaskGroup) =>
  (Tasks ?? []).flatMap(({ Name: service, VolumeMounts }) =>
    (VolumeMounts ?? []).map((mount) => ({ ...mount, service, volume: Volumes?.[mount.Volume] })),
  );
