// SPDX-License-Identifier: MPL-2.0
// Decides which services a new version of a Compose project deploys. The others are skipped: they keep their instances, and
// their health neither delays nor fails the deployment. Pure.

import type { GroupRelease, Job } from '@serai/api';
import { findTaskGroup, isTerminal } from '../alloc.ts';
import { jobSpecChanged } from '../job-changed.ts';
import { groupRelease, isSkippedGroup, runsOnce, withDependencies } from '../release/release.ts';
import { type GroupState, groupStates, type ProjectBefore } from './group-state.ts';

/**
 * What a version deploys besides the groups that it changes.
 *
 * release    their dependencies and what earlier releases have left unfinished, except the `kept` groups
 * change     the dependencies of those that are not running
 * rollback   what the current version has left unfinished
 */
export type ScopeRequest =
  | { readonly kind: 'release'; readonly kept: readonly string[] }
  | { readonly kind: 'change' | 'rollback' };

type GroupStates = ReadonlyMap<string, GroupState>;

const groupsLeftAlone = (request: ScopeRequest): readonly string[] =>
  request.kind === 'release' ? request.kept : [];

const isSelectedByRelease = (request: ScopeRequest, name: string): boolean =>
  request.kind === 'release' && !request.kept.includes(name);

/**
 * Returns the groups that a new job version must deploy, not counting their dependencies: those that it changes, and
 * those that earlier versions left unfinished, as far as the request covers them.
 */
function groupsToDeploy(
  job: Job,
  states: GroupStates,
  before: ProjectBefore,
  request: ScopeRequest,
): string[] {
  const { current, deployment, stable } = before;
  const isInState = (name: string, ...wanted: GroupState[]): boolean =>
    wanted.some((each) => each === states.get(name));
  const dependsOnChange = (name: string): boolean =>
    withDependencies(job, [name])
      .values()
      .some((each) => isInState(each, 'changed', 'resumed'));
  // Without a stable version, a failure undoes nothing.
  const risksRollback = (name: string): boolean =>
    stable !== undefined &&
    withDependencies(job, [name])
      .values()
      .some((each) => isInState(each, 'failed', 'degraded') && !dependsOnChange(each));

  const changesService = states.keys().some((name) => isInState(name, 'changed', 'scaled'));
  const changesNothing = !changesService && !jobSpecChanged(current, job);
  // The new version cancels a deployment that is still open, such as one that waits for capacity, and takes its work over.
  const takesOver = request.kind === 'rollback' || ['running', 'paused'].includes(deployment?.Status ?? '');

  return [...states.keys()].filter((name) => {
    const isNamed = isSelectedByRelease(request, name);
    if (isInState(name, 'changed', 'scaled')) return true;
    // It may have been stopped because it was broken, so beside a change it starts outside the deployment.
    if (isInState(name, 'resumed')) return !(isNamed && changesService);
    if (isInState(name, 'settled')) return false;
    if (isNamed && changesNothing) return true;
    if (isInState(name, 'degraded')) return false;
    if (request.kind === 'rollback' && runsOnce(findTaskGroup(job, name))) return false;
    if (takesOver && !isSkippedGroup(current, name)) return true;
    if (isInState(name, 'outdated')) return isNamed;

    const hasYetToRun = isInState(name, 'unstarted') || runsOnce(findTaskGroup(job, name));
    return (
      hasYetToRun && (isNamed || (request.kind === 'change' && dependsOnChange(name))) && !risksRollback(name)
    );
  });
}

/** Returns the direct and indirect dependencies of groups, except those that only have to start and are `live`. */
function awaitedGroups(job: Job, names: readonly string[], live: ReadonlySet<string>): string[] {
  return [...withDependencies(job, names)]
    .flatMap((name) => findTaskGroup(job, name)?.DependsOn ?? [])
    .filter(({ Name, Condition }) => Condition !== 'started' || !live.has(Name))
    .map(({ Name }) => Name);
}

/** Returns the next version of a running project with the groups that it does not deploy marked as skipped. */
export function withSkippedGroups(job: Job, before: ProjectBefore, request: ScopeRequest): Job {
  if (!job.Release) return job;
  const states = groupStates(job, before);
  const due = groupsToDeploy(job, states, before, request);

  const live = new Set(before.allocs.filter((alloc) => !isTerminal(alloc)).map(({ TaskGroup }) => TaskGroup));
  const waits = (name: string): boolean =>
    states.get(name) !== 'scaled' &&
    Boolean(findTaskGroup(job, name)?.Count) &&
    (request.kind === 'release' || (request.kind === 'change' && !live.has(name)));
  // Only a deployment can start resumed groups in their order.
  const resumed = [...states.keys()].filter((name) => states.get(name) === 'resumed');
  const ordered = awaitedGroups(job, resumed, live).filter((name) => resumed.includes(name));
  const awaited = [...awaitedGroups(job, due.filter(waits), live), ...ordered];
  const deployed = new Set([...due, ...awaited.filter((name) => !groupsLeftAlone(request).includes(name))]);

  // Only a release that names a service without its dependencies starts it before its schema migration.
  const isSkippedMigration = (name: string): boolean =>
    runsOnce(findTaskGroup(job, name)) && states.get(name) !== 'settled' && !deployed.has(name);
  const mustWait = (name: string): boolean =>
    !live.has(name) &&
    !(deployed.has(name) && isSelectedByRelease(request, name)) &&
    withDependencies(job, [name]).values().some(isSkippedMigration);

  const marked = [...states].map(([name, state]): [string, GroupRelease] => {
    const { HeldVersion: _version, IsUnfinished: _unfinished, ...own } = groupRelease(job, name) ?? {};
    const isFinished = ['settled', 'degraded', 'resumed'].includes(state) && !mustWait(name);
    const isCompletedMigration = state === 'settled' && runsOnce(findTaskGroup(job, name));
    if ((deployed.has(name) && !mustWait(name)) || isCompletedMigration) return [name, own];

    const { Pull: _pull, ...skipped } = own;
    const HeldVersion = before.current.Version + 1;
    return [name, { ...skipped, HeldVersion, ...(!isFinished && { IsUnfinished: true }) }];
  });
  return { ...job, Release: { ...job.Release, Groups: Object.fromEntries(marked) } };
}

/** Returns the groups that `withSkippedGroups` has marked, also before the job has its version number. */
export const skippedGroups = (job: Job): string[] =>
  Object.entries(job.Release?.Groups ?? {}).flatMap(([name, { HeldVersion }]) => (HeldVersion ? name : []));

/** Whether a version may have skipped a service that has failed, so that its success says nothing about a failed release. */
export const maySkipFailedGroup = ({ Release }: Job): boolean =>
  Release?.OnlyStops === true ||
  Object.values(Release?.Groups ?? {}).some(({ IsUnfinished }) => IsUnfinished);
