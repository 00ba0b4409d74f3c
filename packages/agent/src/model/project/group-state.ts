// SPDX-License-Identifier: MPL-2.0
// Compares each service in the next version of a Compose project with what runs, and with what has succeeded. Pure.

import type { Allocation, Deployment, Job, TaskGroup } from '@serai/api';
import { findTaskGroup, isTerminal } from '../alloc.ts';
import { usesClusterNetwork } from '../cluster-network.ts';
import { jobSpecChanged } from '../job-changed.ts';
import {
  groupRelease,
  hasFinished,
  hasRunOnce,
  isOfSameRun,
  isRecreated,
  isSinceStart,
  runsOnce,
} from '../release/release.ts';
import { tasksUpdated } from '../tasks-updated.ts';

/** A project before its next version. */
export interface ProjectBefore {
  readonly current: Job;
  /** The newest version that has succeeded. */
  readonly stable: Job | undefined;
  /** The deployment of the current version. */
  readonly deployment: Deployment | undefined;
  readonly allocs: readonly Allocation[];
}

/**
 * changed     the version changes or restarts it, or it is a run-once group with a new or running run
 * resumed     the version starts it again as it was
 * scaled      the version changes only its count
 * outdated    an earlier release has not replaced all of its instances
 * unstarted   an earlier release has not got as far as starting it
 * failed      it has never worked in this form
 * unproven    it works, but only in releases that have not succeeded
 * degraded    it has succeeded, but lacks an instance now, or has one that did not become healthy
 * settled     none of these
 */
export type GroupState =
  | 'changed'
  | 'resumed'
  | 'scaled'
  | 'outdated'
  | 'unstarted'
  | 'failed'
  | 'unproven'
  | 'degraded'
  | 'settled';

/** Whether a group's instances are the same in two job versions. Its count and its dependencies may differ. */
function isSameGroup(a: Job, b: Job | null | undefined, name: string): boolean {
  const narrowed = (job: Job): Job => ({
    ...job,
    // `tasksUpdated` compares the metadata that matters.
    Meta: null,
    TaskGroups: (job.TaskGroups ?? [])
      .filter(({ Name }) => Name === name)
      .map((group) => ({ ...group, Count: 0, StoppedCount: 0, DependsOn: null })),
  });
  if (!b || tasksUpdated(a, b, name) || jobSpecChanged(narrowed(a), narrowed(b))) return false;
  // Confinement also limits what a task reaches from the host's network.
  return (a.ConfinedAs ?? 0) === (b.ConfinedAs ?? 0) || usesClusterNetwork(findTaskGroup(a, name));
}

/** Classifies a run-once group for the next job version: has its run completed, is a new one due, or has it failed? */
function runOnceGroupState(job: Job, group: TaskGroup, { current, allocs }: ProjectBefore): GroupState {
  if (hasRunOnce(job, group, allocs)) return 'settled';
  const { RunID, Pull, IsUnfinished } = groupRelease(job, group.Name) ?? {};
  if (IsUnfinished) return 'failed';
  const isNew =
    Pull === 'always' ||
    RunID !== groupRelease(current, group.Name)?.RunID ||
    !isSameGroup(job, current, group.Name);
  if (isNew || !allocs.every(isTerminal)) return 'changed';
  return allocs.some((alloc) => isOfSameRun(alloc, job)) ? 'failed' : 'unstarted';
}

function isChangedByVersion(job: Job, name: string, { current, stable }: ProjectBefore): boolean {
  const { Pull, RecreateVersion = 0 } = groupRelease(job, name) ?? {};
  if (Pull === 'always' || RecreateVersion > current.Version) return true;
  // The current version had only begun to pull the group's tag again, so the stable image still runs.
  if (groupRelease(current, name)?.Fallbacks && isSameGroup(job, stable, name)) return false;
  return !isSameGroup(job, current, name);
}

/**
 * Classifies a long-running group by comparing the next job version with the current one, the stable one and its
 * allocations.
 */
function serviceGroupState(job: Job, { Name: name, Count }: TaskGroup, before: ProjectBefore): GroupState {
  const { current, stable, deployment, allocs } = before;
  const countBefore = findTaskGroup(current, name)?.Count;
  if (isChangedByVersion(job, name, before)) return 'changed';
  const isUnpinned = Object.values(groupRelease(job, name)?.Images ?? {}).some(
    ({ Reference }) => Reference === '',
  );
  if (isUnpinned && groupRelease(job, name)?.Pull) return Count === countBefore ? 'unstarted' : 'changed';
  if (Count !== countBefore) return countBefore === 0 ? 'resumed' : 'scaled';
  if (Count === 0) return 'settled';

  const live = allocs.filter((alloc) => !isTerminal(alloc));
  if (live.some((alloc) => isRecreated(alloc, current) || !isSameGroup(job, alloc.Job, name)))
    return 'outdated';

  const working = live.filter(({ DeploymentStatus }) => DeploymentStatus?.Healthy !== false);
  const hasSucceeded = isSameGroup(job, stable, name);
  if (working.length + allocs.filter(hasFinished).length >= Count)
    return hasSucceeded ? 'settled' : 'unproven';

  const wasLeftOut = groupRelease(current, name)?.IsUnfinished === true;
  const wasStarted = allocs.some((alloc) => isSinceStart(alloc, job) && isSameGroup(job, alloc.Job, name));
  if (wasStarted) return hasSucceeded && !wasLeftOut ? 'degraded' : 'failed';
  return hasSucceeded && !wasLeftOut && !Object.hasOwn(deployment?.Waiting ?? {}, name)
    ? 'degraded'
    : 'unstarted';
}

/** Returns the state of each of a job's groups, by name. */
export function groupStates(job: Job, before: ProjectBefore): Map<string, GroupState> {
  const allocs = Map.groupBy(before.allocs, (alloc) => alloc.TaskGroup);
  return new Map(
    (job.TaskGroups ?? []).map((group) => {
      const stateOf = runsOnce(group) ? runOnceGroupState : serviceGroupState;
      return [group.Name, stateOf(job, group, { ...before, allocs: allocs.get(group.Name) ?? [] })];
    }),
  );
}
