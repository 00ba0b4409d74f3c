// SPDX-License-Identifier: MPL-2.0
// Selects the allocations that `job restart` restarts.

import type { AllocListStub, Job } from '@serai/api';
import type { RestartOptions } from './options.ts';

/** Throws if `-group` or `-task` names a group or task that the job does not have. */
export function checkRestartTargets(
  job: Job,
  { groups, tasks }: Pick<RestartOptions, 'groups' | 'tasks'>,
): void {
  const known = job.TaskGroups ?? [];
  for (const name of groups) {
    if (known.some((group) => group.Name === name)) continue;
    const names = known.map((group) => group.Name).join(', ');
    throw new Error(
      `Group ${JSON.stringify(name)} not found in job ${JSON.stringify(job.ID)}: it has ${names}`,
    );
  }
  const selectedGroups = known.filter((group) => groups.length === 0 || groups.includes(group.Name));
  const taskNames = [
    ...new Set(selectedGroups.flatMap((group) => (group.Tasks ?? []).map((task) => task.Name))),
  ];
  for (const name of tasks) {
    if (taskNames.includes(name)) continue;
    throw new Error(
      `Task ${JSON.stringify(name)} not found in job ${JSON.stringify(job.ID)}: it has ${taskNames.join(', ')}`,
    );
  }
}

/** Returns the running allocations that match `-group` and `-task`, sorted by group and allocation index. */
export function selectAllocsToRestart(
  job: Job,
  allocs: readonly AllocListStub[],
  options: Pick<RestartOptions, 'groups' | 'tasks'>,
): readonly AllocListStub[] {
  return allocs
    .filter((alloc) => alloc.ClientStatus === 'running' && alloc.DesiredStatus === 'run')
    .filter((alloc) => options.groups.length === 0 || options.groups.includes(alloc.TaskGroup))
    .filter((alloc) => options.tasks.length === 0 || selectedTaskNames(job, alloc, options.tasks).length > 0)
    .toSorted(
      (a, b) =>
        byName(a.TaskGroup, b.TaskGroup) ||
        indexOf(a) - indexOf(b) ||
        a.CreateIndex - b.CreateIndex ||
        byName(a.ID, b.ID),
    );
}

/**
 * Returns the tasks that `job restart -task` restarts in one allocation: those of the named tasks that exist in its
 * group.
 */
export function selectedTaskNames(
  job: Job,
  alloc: Pick<AllocListStub, 'TaskGroup'>,
  names: readonly string[],
): readonly string[] {
  const group = job.TaskGroups?.find((one) => one.Name === alloc.TaskGroup);
  return (group?.Tasks ?? []).map((task) => task.Name).filter((name) => names.includes(name));
}

function byName(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Returns the index in an allocation name such as `web.app[3]`. */
function indexOf(alloc: AllocListStub): number {
  return Number(/\[(\d+)\]$/.exec(alloc.Name)?.[1] ?? 0);
}
