// SPDX-License-Identifier: MPL-2.0
// Decides whether `job restart` replaces a group's allocations, and warns if the restart takes a group offline.

import type { AllocListStub, Job, TaskGroup } from '@serai/api';
import { findTaskGroup, groupSurge } from '#model';
import { type RestartOptions, splitIntoBatches } from './options.ts';

type Mode = Pick<RestartOptions, 'reschedule' | 'prefersSurge'>;

/** Whether `job restart` replaces a group's allocations instead of restarting their tasks in place. */
export function isReplaced(job: Job, group: string, { reschedule, prefersSurge }: Mode): boolean {
  return reschedule || (prefersSurge && Boolean(findTaskGroup(job, group)?.Update?.Surge));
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
    const hasSurge = Boolean(group.Update?.Surge);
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
