// SPDX-License-Identifier: MPL-2.0
// The order in which a Compose project's services stop: as in Docker Compose, each before those that it depends on. Pure.

import type { Allocation, Job } from '@serai/api';
import { findTaskGroup, isClientTerminal } from '../alloc.ts';
import { withDependencies } from '../release/release.ts';
import { isProjectJob } from './project.ts';

/** Whether a job version stops an allocation, and the services that it depends on must wait for its exit. */
export function stopsBeforeDependencies(job: Job | undefined, alloc: Allocation): boolean {
  const group = findTaskGroup(job, alloc.TaskGroup);
  if (!job || !group?.DependsOn?.length || !isProjectJob(job)) return false;
  const isStopped = job.Stop || (job.Release?.OnlyStops === true && group.Count === 0);
  return isStopped && !isClientTerminal(alloc) && !alloc.DesiredTransition.NoShutdownDelay;
}

/** Returns the groups that must not stop yet. Indirect dependencies count, because a service in between may have exited. */
export function groupsStoppedLater(job: Job, allocs: readonly Allocation[]): Set<string> {
  const first = allocs.filter((alloc) => stopsBeforeDependencies(job, alloc));
  const needed = first.flatMap(({ TaskGroup }) => findTaskGroup(job, TaskGroup)?.DependsOn ?? []);
  return withDependencies(
    job,
    needed.map(({ Name }) => Name),
  );
}
