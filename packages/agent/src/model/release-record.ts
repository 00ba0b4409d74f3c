// SPDX-License-Identifier: MPL-2.0
// Derives the `Release` of a new job version from the current one: which pins it keeps, which images it must pull, and
// which groups with `run = "once"` must run again. Pure.

import type { GroupRelease, Job, PinnedImage, TaskGroup } from '@serai/api';
import { must } from '#base';
import { findTaskGroup } from './alloc.ts';
import { isComposeJob } from './healthcheck.ts';
import { startedEmpty } from './project/mounts.ts';
import { withImageVolumes } from './release/created-volumes.ts';
import {
  groupRelease,
  groupsToPull,
  hasReleaseStep,
  isPinnable,
  runsOnce,
  withDependencies,
} from './release/release.ts';
import { seedSourcesOf } from './release/volume-seed.ts';
import { isScheduledGroup } from './service-schedule.ts';
import { tasksUpdated } from './tasks-updated.ts';

/**
 * Returns a submitted job with its `Release`, as the version after `current`. Tasks keep their pins while their `image`
 * is the same, except in the `pulled` groups.
 */
export function withRelease(submitted: Job, current: Job | undefined, pulled: readonly string[] = []): Job {
  const { Release: _, ...job } = submitted;
  if (!job.TaskGroups?.some(hasReleaseStep)) return job;
  const pinned = withImageVolumes(
    withGroupReleases(job, current, (group) => ({
      ...keptPins(group, current, pulled.includes(group.Name)),
      ...(isComposeJob(job) && hasNewSeeds(group, current) && { HasNewSeeds: true }),
    })),
  );
  return withRuns(pinned, current);
}

/** Whether the files that fill a group's volumes (seeds) differ from `current`'s, or their release has not succeeded. */
function hasNewSeeds(group: TaskGroup, current: Job | undefined): boolean {
  const seeds = seedSourcesOf(group);
  const { HasNewSeeds, IsUnfinished } = groupRelease(current, group.Name) ?? {};
  const isPending = HasNewSeeds === true && (IsUnfinished === true || !current?.Stable);
  return seeds !== '' && (isPending || seeds !== seedSourcesOf(findTaskGroup(current, group.Name)));
}

/** Gives each group with `run = "once"` the run that it has in `current`, or a new one if the job's changes need that. */
function withRuns(pinned: Job, current: Job | undefined): Job {
  const changed = current && !current.Stop ? changedWithDependencies(pinned, current) : undefined;
  return withGroupReleases(pinned, current, (group) => {
    const own = groupRelease(pinned, group.Name) ?? {};
    if (!runsOnce(group)) return own;
    const { RunID, HasRun } = groupRelease(current, group.Name) ?? {};
    // After a pull, what `withSelection` has decided stands.
    if (own.RecreateVersion || (RunID && own.RunID === RunID)) return own;
    const isSameRun = changed !== undefined && !changed.has(group.Name);
    return { ...own, ...(isSameRun && RunID ? { RunID, ...(HasRun && { HasRun }) } : newRun(current)) };
  });
}

/**
 * Returns an earlier version of a job with its `Release`, as the version after `current`. It keeps its pins. If it was
 * stable, its groups with `run = "once"` have run, and an old migration is not applied to a newer schema.
 */
export function withRevertedRelease(target: Job, current: Job): Job {
  if (!target.Release) return target;
  const reverted = withGroupReleases(target, current, (group) => {
    const { Images, RunID, HasRun, IsUnfinished } = groupRelease(target, group.Name) ?? {};
    const hasRun = (!current.Stop || isComposeJob(target)) && (target.Stable || HasRun === true);
    // A stable version may have skipped a migration that had failed.
    const run =
      hasRun && RunID ? { RunID, ...(IsUnfinished ? { IsUnfinished } : { HasRun: true }) } : newRun(current);
    return {
      ...(Images && { Images }),
      ...(mustSeedAgain(group, current) && { RecreateVersion: current.Version + 1 }),
      // The nodes may have removed the images since.
      ...(needsPull(group, Images, groupRelease(current, group.Name)) && { Pull: 'missing' }),
      ...(runsOnce(group) && run),
    };
  });
  const restored = { RestoredVersion: target.Version, ...(target.Stable && { IsRollback: true }) };
  return { ...reverted, Release: { ...must(reverted.Release, 'release'), ...restored } };
}

/** Whether a rollback must restart a group to restore its volumes' files, which an overlapping newer instance has replaced. */
function mustSeedAgain(group: TaskGroup, current: Job): boolean {
  const newer = findTaskGroup(current, group.Name);
  const overlaps = Boolean(newer?.Update?.Surge || newer?.Update?.Handover);
  const seeds = seedSourcesOf(group);
  const isSeeded = seeds !== '' || Object.values(group.Volumes ?? {}).some(startedEmpty);
  return overlaps && groupsToPull(current).length === 0 && isSeeded && seeds !== seedSourcesOf(newer);
}

/**
 * Makes the version after `current` replace the allocations of the `recreated` and `restarted` groups, and run no `kept`
 * one again. The containers of a group that is only restarted stay.
 */
export function withSelection(
  job: Job,
  current: Job | undefined,
  {
    recreated = [],
    restarted = [],
    kept = [],
  }: { recreated?: readonly string[]; restarted?: readonly string[]; kept?: readonly string[] },
): Job {
  if (!job.Release || !current || current.Stop) return job;
  return withGroupReleases(job, current, (group) => {
    const own = groupRelease(job, group.Name) ?? {};
    const isRestart = !recreated.includes(group.Name);
    if (!isRestart || restarted.includes(group.Name)) {
      const { HasRun: _, ...rest } = own;
      const kind = runsOnce(group) ? newRun(current) : isRestart && { IsRestart: true };
      return { ...rest, ...kind, RecreateVersion: current.Version + 1 };
    }
    const { RunID, HasRun } = groupRelease(current, group.Name) ?? {};
    return kept.includes(group.Name) && RunID ? { ...own, RunID, ...(HasRun && { HasRun }) } : own;
  });
}

/** Lets the tasks of these groups keep the pins that they have in `current`, if their tags can't be pulled again. */
export function withPullFallbacks(job: Job, current: Job | undefined, groups: readonly string[]): Job {
  if (!job.Release) return job;
  const Groups = { ...job.Release.Groups };
  for (const group of groupsToPull(job).filter(({ Name }) => groups.includes(Name))) {
    const pins = Object.entries(keptPins(group, current, false).Images ?? {});
    const Fallbacks = Object.fromEntries(pins.map(([task, { Reference }]) => [task, Reference]));
    Groups[group.Name] = { ...Groups[group.Name], Fallbacks };
  }
  return { ...job, Release: { ...job.Release, Groups } };
}

/** Returns a job version whose images have been pulled, with their pins by group and task. It follows `previous`. */
export function withPulledImages(
  job: Job,
  pulled: ReadonlyMap<string, Pick<GroupRelease, 'Images' | 'PullErrors'>>,
  previous: Job | undefined,
): Job {
  const groups = Object.entries(job.Release?.Groups ?? {}).map(
    ([name, { Pull: _pull, Fallbacks: _fallbacks, ...own }]) =>
      [name, { ...own, ...pulled.get(name) }] as const,
  );
  const Release = { StartVersion: 0, ...job.Release, Groups: Object.fromEntries(groups) };
  const pinned = withImageVolumes({ ...job, Release });
  // Until now, every tag that was pulled again had to count as moved.
  const isRefreshed = Object.values(job.Release?.Groups ?? {}).some(({ Pull }) => Pull === 'always');
  return isRefreshed && previous
    ? { ...pinned, Release: { ...Release, ...withRuns(pinned, previous).Release } }
    : pinned;
}

/** Returns the version after `current` with a new `Release`, in which `of` gives the record of each group. */
function withGroupReleases(job: Job, current: Job | undefined, of: (group: TaskGroup) => GroupRelease): Job {
  const StartVersion = current?.Stop ? current.Version + 1 : (current?.Release?.StartVersion ?? 0);
  const Groups = Object.fromEntries((job.TaskGroups ?? []).map((group) => [group.Name, of(group)]));
  return { ...job, Release: { StartVersion, Groups } };
}

/** Returns a new run of a run-once group. Its ID is the next job version plus one, so it is never 0. */
const newRun = (current: Job | undefined): GroupRelease => ({ RunID: current ? current.Version + 2 : 1 });

/** Returns a group's image pins for the next version, and its need to pull. A changed or re-pulled image loses its pin. */
function keptPins(group: TaskGroup, current: Job | undefined, isPulled: boolean): GroupRelease {
  const tasks = group.Update?.PinImages ? (group.Tasks ?? []).filter(isPinnable) : [];
  if (tasks.length === 0) return {};
  const before = groupRelease(current, group.Name);
  const earlier = findTaskGroup(current, group.Name)?.Tasks ?? [];
  const Images = Object.fromEntries(
    tasks.map(({ Name, Driver, Config }): [string, PinnedImage] => {
      const pin = before?.Images?.[Name];
      const was = earlier.find((task) => task.Name === Name);
      const isKept = !isPulled && was?.Driver === Driver && was.Config?.['image'] === Config?.['image'];
      // Until the new image is pulled, the best guess at its volumes is the old one's.
      return [Name, { ...pin, Reference: isKept ? pin?.Reference || (before?.Fallbacks?.[Name] ?? '') : '' }];
    }),
  );
  return { Images, ...(needsPull(group, Images, before) && { Pull: isPulled ? 'always' : 'missing' }) };
}

/** Whether a group that will run has an image that is unpinned, has another pin than `before`, or was still being pulled. */
function needsPull(group: TaskGroup, images: GroupRelease['Images'], before?: GroupRelease): boolean {
  const runs = group.Count > 0 || (isScheduledGroup(group) && !group.StoppedCount);
  return Object.entries(runs ? (images ?? {}) : {}).some(
    ([task, { Reference }]) =>
      Reference === '' || Boolean(before?.Pull) || Reference !== before?.Images?.[task]?.Reference,
  );
}

/** Returns the groups whose tasks a new version replaces, and all groups that those depend on, directly or not. */
function changedWithDependencies(job: Job, current: Job): Set<string> {
  const groups = job.TaskGroups?.some(runsOnce) ? job.TaskGroups : [];
  return withDependencies(
    job,
    groups.map(({ Name }) => Name).filter((name) => tasksUpdated(job, current, name)),
  );
}
