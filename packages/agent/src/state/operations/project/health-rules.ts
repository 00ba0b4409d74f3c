// SPDX-License-Identifier: MPL-2.0
// Decides how nodes judge the health of a Compose project's next job version.

import type { Allocation, Job } from '@serai/api';
import { containerChecksOf, groupRelease, isProjectJob } from '#model';
import type { StateReader } from '../../reader.ts';
import { toleratesImageChecks } from './legacy.ts';

/** Whether a group's newest instance that passed its checks did so in time. Without one, the last verdict stands. */
function startsInTime(group: string, allocs: readonly Allocation[], previous: Job | undefined): boolean {
  const checked = allocs.filter((alloc) => alloc.TaskGroup === group && containerChecksOf(alloc).length > 0);
  const passed = checked
    .map(containerChecksOf)
    .find((checks) => checks.every(({ InTime }) => typeof InTime === 'boolean'));
  if (passed) return passed.every(({ InTime }) => InTime);

  return groupRelease(previous, group)?.StartsInTime ?? false;
}

/** Records whether a project's services must pass their images' checks, and which may fail before their deadline. */
export function withHealthRules(state: StateReader, job: Job, previous: Job | undefined): Job {
  if (!job.Release || !isProjectJob(job)) return job;
  const allocs = state.allocsByJob(job.Namespace, job.ID).toSorted((a, b) => b.CreateIndex - a.CreateIndex);
  const Groups = { ...job.Release.Groups };
  // After a stop, a service may start on an empty volume, and no running release needs a quick rollback.
  for (const { Name } of job.TaskGroups ?? [])
    Groups[Name] = { ...Groups[Name], StartsInTime: !previous?.Stop && startsInTime(Name, allocs, previous) };

  return { ...job, Release: { ...job.Release, ChecksImages: !toleratesImageChecks(state, job), Groups } };
}
