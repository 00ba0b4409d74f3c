// SPDX-License-Identifier: MPL-2.0
// The stopped services of a Compose project. Its job is the only record of them. Pure.

import type { Job, TaskGroup } from '@serai/api';
import { mapGroups } from '../job-parts.ts';
import { isScheduledGroup } from '../service-schedule.ts';

/** Whether a group is a Compose service that was stopped. */
export const isStoppedGroup = (group: TaskGroup | undefined): boolean =>
  group?.Count === 0 && Boolean(group.StoppedCount);

/** Returns a group that is stopped or not. One that was scaled to 0 has nothing to stop, but a schedule has. */
export function withStop({ StoppedCount = 0, ...group }: TaskGroup, isStopped: boolean): TaskGroup {
  if (isScheduledGroup(group)) return { ...group, Count: 0, ...(isStopped && { StoppedCount: 1 }) };
  const count = group.Count || StoppedCount;
  return isStopped && count > 0 ? { ...group, Count: 0, StoppedCount: count } : { ...group, Count: count };
}

/** Returns a job in which exactly the groups that match are stopped. */
export const withStops = (job: Job, isStopped: (group: TaskGroup) => boolean): Job =>
  mapGroups(job, (group) => withStop(group, isStopped(group)));

/** Returns a job with all of its services started. */
export const withoutStops = (job: Job): Job => withStops(job, () => false);
