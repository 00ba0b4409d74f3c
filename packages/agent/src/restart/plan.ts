// SPDX-License-Identifier: MPL-2.0
// Decides which allocations of a job restart, in which batches, and whether in place. Warns if a group goes offline.

import type { AllocListStub, Job, TaskGroup } from '@serai/api';
import { compareText } from '#base';
import { findTaskGroup, groupSurge, isProjectJob, updateSurge } from '#model';

/** What to restart, and how. */
export interface RestartOptions {
  readonly groups: readonly string[];
  readonly tasks: readonly string[];
  readonly allTasks: boolean;
  /** Whether to replace the allocations instead of restarting their tasks in place. */
  readonly reschedule: boolean;
  /** Whether to replace the allocations of groups with `update.surge`, because no flag asks for a restart in place. */
  readonly prefersSurge: boolean;
  readonly noShutdownDelay: boolean;
  readonly batch: BatchSize;
  /** Milliseconds between batches, or 'ask' to prompt before each. */
  readonly waitMs: number | 'ask';
  readonly onError: 'ask' | 'fail' | 'continue';
}

/** The size of a batch of restarts. */
export interface BatchSize {
  readonly count: number;
  /** Whether `count` is a percentage of all allocations. */
  readonly percent: boolean;
}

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
        compareText(a.TaskGroup, b.TaskGroup) ||
        indexOf(a) - indexOf(b) ||
        a.CreateIndex - b.CreateIndex ||
        compareText(a.ID, b.ID),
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

/** Returns the index in an allocation name such as `web.app[3]`. */
function indexOf(alloc: AllocListStub): number {
  return Number(/\[(\d+)\]$/.exec(alloc.Name)?.[1] ?? 0);
}

/** Splits items into the batches of `job restart`, sized by a count or by a percentage, which is rounded up. */
export function splitIntoBatches<T>(
  items: readonly T[],
  { count, percent }: BatchSize,
): readonly (readonly T[])[] {
  const size = Math.max(1, percent ? Math.ceil((items.length * count) / 100) : count);
  const all: T[][] = [];
  for (let at = 0; at < items.length; at += size) all.push(items.slice(at, at + size));
  return all;
}

type Mode = Pick<RestartOptions, 'reschedule' | 'prefersSurge'>;

/** Whether `job restart` replaces a group's allocations instead of restarting their tasks in place. */
export function isReplaced(job: Job, group: string, { reschedule, prefersSurge }: Mode): boolean {
  // A replacement that starts first would not have the files of a Compose service's container.
  return reschedule || (prefersSurge && !isProjectJob(job) && updateSurge(findTaskGroup(job, group)) > 0);
}

const isPublished = (group: TaskGroup): boolean =>
  [group, ...(group.Tasks ?? [])].some(({ Services }) =>
    Services?.some(({ Tags }) => Tags?.some((tag) => tag.startsWith('ingress.'))),
  );

/** Returns a warning for each group with ingress tags or `surge` whose allocations `job restart` stops all at once. */
export function outageWarnings(
  job: Job,
  allocs: readonly Pick<AllocListStub, 'TaskGroup'>[],
  options: Mode & Pick<RestartOptions, 'batch'>,
): string[] {
  const batches = splitIntoBatches(allocs, options.batch);
  return (job.TaskGroups ?? []).flatMap((group) => {
    const hasSurge = updateSurge(group) > 0;
    if (hasSurge ? isReplaced(job, group.Name, options) : !isPublished(group) && groupSurge(group) === 0)
      return [];
    if (batches.filter((batch) => batch.some(({ TaskGroup }) => TaskGroup === group.Name)).length !== 1)
      return [];
    const advice = hasSurge
      ? 'use -reschedule'
      : `${group.Count > 1 ? 'use a smaller -batch-size' : 'run a second instance'}${job.Type === 'service' ? ', or set surge = 1 in its update block' : ''}`;
    return [
      `Warning: all instances of group ${JSON.stringify(group.Name)} restart at once, so its requests fail meanwhile. To avoid that, ${advice}.`,
    ];
  });
}
