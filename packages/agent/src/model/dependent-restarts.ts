// SPDX-License-Identifier: MPL-2.0
// Decides which groups restart because of a `depends_on` block with `restart = true`. Pure.

import type { Allocation, Job, TaskGroup } from '@serai/api';
import { findTaskGroup, isTerminal } from './alloc.ts';
import { groupRelease, hasRunOnce, isRecreated, isSinceStart, runsOnce } from './release/release.ts';
import { tasksUpdated } from './tasks-updated.ts';

/** Returns the names of the groups after whose replacement or restart a group restarts. */
export const restartTriggersOf = ({ DependsOn }: TaskGroup): string[] =>
  (DependsOn ?? []).flatMap(({ Name, Restart }) => (Restart ? Name : []));

/** Returns these groups, and all that restart with them, directly or not. */
export function withRestartedDependents(job: Job, groups: Iterable<string>): Set<string> {
  const names = new Set(groups);
  // A set's iterator also visits the entries that are added on the way.
  for (const name of names)
    for (const group of job.TaskGroups ?? [])
      if (restartTriggersOf(group).includes(name)) names.add(group.Name);
  return names;
}

/** Makes the version after `current` restart the groups that are the keys of `causes`, after the groups in their values. */
export function withRestartsAfter(
  job: Job,
  current: Job,
  causes: ReadonlyMap<string, readonly string[]>,
): Job {
  if (!job.Release || causes.size === 0) return job;
  const Groups = { ...job.Release.Groups };
  for (const [name, RestartsAfter] of causes)
    Groups[name] = { ...Groups[name], RecreateVersion: current.Version + 1, IsRestart: true, RestartsAfter };
  return { ...job, Release: { ...job.Release, Groups } };
}

/**
 * Whether a version gives an instance of a group new tasks. That is read from the allocations, since a rollback may find
 * the old ones still running. A tag that is being pulled again has not moved yet.
 */
function isReplaced(job: Job, group: TaskGroup | undefined, allocs: readonly Allocation[]): boolean {
  if (!group?.Count || groupRelease(job, group.Name)?.Pull === 'always') return false;
  if (runsOnce(group) && hasRunOnce(job, group, allocs)) return false;
  const own = allocs.filter((alloc) => alloc.TaskGroup === group.Name && isSinceStart(alloc, job));
  const live = own.filter((alloc) => !isTerminal(alloc));
  const latest = live.length > 0 ? live : own.sort((a, b) => b.CreateIndex - a.CreateIndex).slice(0, 1);
  const isOutdated = (alloc: Allocation): boolean =>
    (isRecreated(alloc, job) && !runsOnce(group) && !groupRelease(job, group.Name)?.IsRestart) ||
    (alloc.Job !== null && tasksUpdated(job, alloc.Job, group.Name));
  return Map.groupBy(latest, ({ Name }) => Name)
    .values()
    .some((instance) => instance.every(isOutdated));
}

/**
 * Returns the version after `current` with a restart of each running group whose direct dependency it replaces. A restart
 * triggers no further one. The `kept` groups don't restart, and the `skipped` ones are not replaced.
 */
export function withDependentRestarts(
  job: Job,
  { current, allocs }: { readonly current: Job; readonly allocs: readonly Allocation[] },
  {
    kept = [],
    skipped = [],
  }: { readonly kept?: readonly string[]; readonly skipped?: readonly string[] } = {},
): Job {
  if (current.Stop || job.Stop) return job;
  // Allocations are matched to their job by its `CreateIndex`.
  const next = { ...job, CreateIndex: current.CreateIndex };
  const causes = (job.TaskGroups ?? []).flatMap((group) => {
    const { Name, Count } = group;
    const after = restartTriggersOf(group).filter(
      (name) => !skipped.includes(name) && isReplaced(next, findTaskGroup(job, name), allocs),
    );
    if (after.length === 0 || Count === 0 || runsOnce(group) || kept.includes(Name)) return [];
    const staysRunning = (alloc: Allocation): boolean =>
      alloc.TaskGroup === Name &&
      !isTerminal(alloc) &&
      !isRecreated(alloc, job) &&
      alloc.Job !== null &&
      !tasksUpdated(job, alloc.Job, Name);
    return allocs.some(staysRunning) ? [[Name, after] as const] : [];
  });
  return withRestartsAfter(job, current, new Map(causes));
}
