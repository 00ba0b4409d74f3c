// SPDX-License-Identifier: MPL-2.0
// Advances the rolling restarts of one job. Their whole state is in the allocations, so any leader can continue.
//
//   queued → restarting → complete, or failed: the rest of a user's request is canceled, and template restarts wait
//
// A template's failed replacement is queued again after a backoff, since the old allocation has the old values.

import {
  type Allocation,
  type AllocRestart,
  allocRestartStatus,
  type DesiredTransition,
  type Job,
  minute,
  type TaskGroup,
} from '@serai/api';
import { type Backoff, backoffMs } from '#base';
import {
  allocIndex,
  type CheckSource,
  findTaskGroup,
  isAllocRestarting,
  isAllocRestartPending,
  isAllocRestartQueued,
  isAllocRestartRetried,
  isHealthyReplica,
  isServerTerminal,
  isTerminal,
  noTransition,
  preStopsOf,
  replicatedVolume,
  ServingCount,
  spareReplicas,
  updateSurge,
} from '#model';
import { failingFirst } from '#scheduler';
import { type StateReader, stopAllocs, type Tx, updateAllocDesiredTransition } from '#state';
import type { Stamp } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import {
  expectedInstances,
  hasActiveDeployment,
  isBeingScheduled,
  type RolloutReader,
} from './restart-turns.ts';

const { canceled, complete, failed, restarting } = allocRestartStatus;
/** Delay before a template's failed replacement is tried again. */
const retryBackoff: Backoff = { minMs: 30_000, maxMs: 3_600_000 };
/** Milliseconds after which a restart that waits for other instances looks at their checks again. */
const recheckMs = 5_000;

/**
 * What the leader does next in the rolling restarts of a job's allocations: the desired transitions to write, the
 * unhealthy replacements to abandon and the next deadline.
 */
export interface RestartPlan {
  /** By allocation ID. */
  readonly transitions: Map<string, DesiredTransition>;
  /** IDs of surge replacements that did not become healthy. */
  readonly abandoned: string[];
  /** The next deadline in Unix milliseconds, or Infinity. */
  wakeAtMs: number;
  /** Whether any allocation is queued, restarting or waiting for a retry. */
  isActive: boolean;
}

/** The time and state index at which a rolling restart is advanced. */
interface Now {
  readonly nowMs: number;
  readonly index: number;
}

/**
 * Builds an allocation's `DesiredTransition` update that sets its rolling restart state and leaves the other fields,
 * such as `Migrate`, unchanged.
 */
export function restartTransition(Restart: AllocRestart): DesiredTransition {
  return { ...noTransition, Restart };
}

/** Decides which of a job's rolling restarts have ended, and which allocations restart next. */
export function planRestarts(
  state: Pick<StateReader, 'job' | 'allocsIncludingPurged'> & RolloutReader & CheckSource,
  of: Pick<Job, 'Namespace' | 'ID'>,
  now: Now,
): RestartPlan {
  const job = state.job(of.Namespace, of.ID);
  const allocs = state.allocsIncludingPurged(of.Namespace, of.ID);
  const plan: RestartPlan = { transitions: new Map(), abandoned: [], wakeAtMs: Infinity, isActive: false };
  const failedIds = new Set(
    allocs.map(restartOf).flatMap((each) => (each?.Status === failed ? each.ID : [])),
  );
  const isDeploying = hasActiveDeployment(state, of);
  const isScheduling = isBeingScheduled(state, of);
  for (const [name, members] of Map.groupBy(allocs, (alloc) => alloc.TaskGroup)) {
    const group = job?.Stop ? undefined : findTaskGroup(job, name);
    const running = members.filter(isAllocRestarting);
    const queued = members.filter(isAllocRestartQueued);
    plan.isActive ||= members.some(isAllocRestartPending);
    const changes = plan.transitions.size;
    const byName = Map.groupBy(running.length > 0 ? members : [], (alloc) => alloc.Name);
    for (const alloc of running)
      settle(plan, alloc, { namesakes: byName.get(alloc.Name) ?? [], group, nowMs: now.nowMs });
    for (const alloc of members.filter(isAllocRestartRetried)) {
      const { DeadlineMs = 0, Description = '' } = restartOf(alloc) ?? {};
      if (!group || isTerminal(alloc)) end(plan, alloc, canceled, 'the allocation has stopped');
      else if (now.nowMs >= DeadlineMs) end(plan, alloc, allocRestartStatus.queued, Description);
      else plan.wakeAtMs = Math.min(plan.wakeAtMs, DeadlineMs);
    }
    for (const alloc of queued) {
      if (!group || isTerminal(alloc)) end(plan, alloc, canceled, 'the allocation has stopped');
      else if (failedIds.has(restartOf(alloc)?.ID ?? ''))
        end(plan, alloc, canceled, 'another allocation failed to restart');
    }
    // The next step sees these results before it starts anything.
    if (!group || plan.transitions.size > changes || queued.length === 0) continue;
    const serving = new ServingCount(state, members, group.Update);
    const next = replicatedVolume(group) ? nextReplica(state, { group, members, queued }) : queued;
    startNext(
      plan,
      { group, members, queued: next, busy: running.length, serving, isDeploying, isScheduling },
      now,
    );
    if (running.length === 0) plan.wakeAtMs = Math.min(plan.wakeAtMs, now.nowMs + recheckMs);
  }
  return plan;
}

function restartOf(alloc: Allocation): AllocRestart | undefined {
  return alloc.DesiredTransition.Restart ?? undefined;
}

function end(plan: RestartPlan, alloc: Allocation, Status: string, Description: string): void {
  const restart = restartOf(alloc);
  if (restart) plan.transitions.set(alloc.ID, restartTransition({ ...restart, Status, Description }));
}

/** Ends a restart that has succeeded or failed. Clients report the result of in-place restarts themselves. */
function settle(
  plan: RestartPlan,
  alloc: Allocation,
  {
    namesakes,
    group,
    nowMs,
  }: { namesakes: readonly Allocation[]; group: TaskGroup | undefined; nowMs: number },
): void {
  const restart = restartOf(alloc);
  if (!restart) return;
  const successors = restart.Replace
    ? namesakes.filter((each) => each.CreateIndex > restart.StartIndex && !isServerTerminal(each))
    : [];
  // An older allocation may have taken its place, after a rollback or the return of a node.
  const getsSuccessor =
    restart.Replace &&
    allocIndex(alloc.Name) < (group?.Count ?? 0) &&
    namesakes.every((each) => isTerminal(each) || each.DeploymentStatus?.Canary);
  const isGone = isServerTerminal(alloc) && !getsSuccessor;
  let problem: string | undefined;
  if (successors.some((each) => each.DeploymentStatus?.Healthy && !isTerminal(each))) {
    if (isServerTerminal(alloc)) end(plan, alloc, complete, '');
    if (isServerTerminal(alloc) || nowMs >= restart.DeadlineMs) return;
  } else if (!group || (isGone && successors.length === 0)) {
    end(plan, alloc, canceled, 'the allocation has stopped');
    return;
  } else if (!restart.Replace && isTerminal(alloc)) problem = `the allocation is ${alloc.ClientStatus}`;
  else if (successors.some((each) => each.DeploymentStatus?.Healthy === false || isTerminal(each)))
    problem = 'its replacement is unhealthy';
  else if (nowMs >= restart.DeadlineMs)
    problem =
      restart.Replace && successors.length === 0
        ? 'its replacement could not be placed'
        : 'it was not healthy by the deadline';
  if (problem === undefined) {
    plan.wakeAtMs = Math.min(plan.wakeAtMs, restart.DeadlineMs);
    return;
  }
  const failures = restart.Failures ?? 0;
  const retry = restart.Automatic &&
    restart.Replace && { Failures: failures + 1, DeadlineMs: nowMs + backoffMs(retryBackoff, failures) };
  const transition = restartTransition({ ...restart, ...retry, Status: failed, Description: problem });
  const keepsServing = restart.Replace && alloc.DesiredTransition.Surge === true && !isTerminal(alloc);
  plan.transitions.set(alloc.ID, keepsServing ? { ...transition, Migrate: false } : transition);
  if (keepsServing) plan.abandoned.push(...successors.map(({ ID }) => ID));
}

/** The primary restarts last. Only a user's request may take one of the last healthy members down. */
function nextReplica(
  checks: CheckSource,
  {
    group,
    members,
    queued,
  }: { group: TaskGroup; members: readonly Allocation[]; queued: readonly Allocation[] },
): Allocation[] {
  const hasSpare = spareReplicas(checks, group, members) > 0;
  return queued
    .filter((alloc) => hasSpare || !restartOf(alloc)?.Automatic || !isHealthyReplica(checks, alloc))
    .sort(failingFirst(checks, members))
    .slice(0, 1);
}

function startNext(
  plan: RestartPlan,
  of: {
    group: TaskGroup;
    members: readonly Allocation[];
    queued: readonly Allocation[];
    busy: number;
    serving: ServingCount;
    isDeploying: boolean;
    isScheduling: boolean;
  },
  { nowMs, index }: Now,
): void {
  const { group, serving } = of;
  const isHeldUp = of.members.some(holdsUpTemplateRestarts);
  const failedBefore = (alloc: Allocation): number => Number(Boolean(restartOf(alloc)?.Description));
  const byName = Map.groupBy(of.members, (alloc) => alloc.Name);
  const expectedByTemplate = expectedInstances(of.members, serving, true);
  const expectedByUser = expectedInstances(of.members, serving, of.isDeploying);
  const mayGoDown = (alloc: Allocation, { Automatic, BatchSize }: AllocRestart): boolean =>
    !of.isScheduling && serving.mayStop(alloc, (Automatic ? expectedByTemplate : expectedByUser) - BatchSize);

  let { busy } = of;
  for (const alloc of of.queued.toSorted(
    (a, b) => failedBefore(b) - failedBefore(a) || allocIndex(a.Name) - allocIndex(b.Name),
  )) {
    const restart = restartOf(alloc);
    if (!restart || (restart.Automatic && isHeldUp && !failedBefore(alloc))) continue;
    const surge = restart.Replace ? updateSurge(group) : 0;
    if (busy >= Math.min(restart.BatchSize, surge || Infinity)) continue;
    if (surge > 0 ? hasSurgeReplacement(alloc, byName.get(alloc.Name) ?? []) : !mayGoDown(alloc, restart))
      continue;

    serving.remove(alloc);
    busy++;
    const DeadlineMs = nowMs + Math.ceil(restartTimeNs(group) / 1e6);
    const transition = restartTransition({
      ...restart,
      Status: restarting,
      Description: '',
      StartIndex: index,
      DeadlineMs,
    });
    // One that is migrating already keeps its terms, such as a drain's deadline.
    const marks = restart.Replace && !alloc.DesiredTransition.Migrate;
    const migrate = { Migrate: true, Surge: surge > 0, NoShutdownDelay: restart.NoShutdownDelay || null };
    plan.transitions.set(alloc.ID, marks ? { ...transition, ...migrate } : transition);
  }
}

/** Whether an update or drain has placed an allocation's replacement already, so that a restart would get none. */
function hasSurgeReplacement(alloc: Allocation, namesakes: readonly Allocation[]): boolean {
  return namesakes.some(
    (each) =>
      each.CreateIndex > alloc.CreateIndex &&
      !isTerminal(each) &&
      !each.DeploymentStatus?.Canary &&
      (alloc.DesiredTransition.Migrate || each.Job?.Version !== alloc.Job?.Version),
  );
}

/** Whether an allocation suggests that the new template data is bad: its restart failed, or it was rescheduled and is not healthy. */
function holdsUpTemplateRestarts(alloc: Allocation): boolean {
  if (isServerTerminal(alloc) || alloc.NextAllocation !== '') return false;
  const restart = restartOf(alloc);
  if (restart) return restart.Automatic && restart.Status === failed;
  return alloc.RescheduleTracker !== null && alloc.DeploymentStatus?.Healthy !== true;
}

/** Time for an allocation to stop and become healthy again, with a margin for the client to report it. */
function restartTimeNs({ Update, ShutdownDelay, Tasks }: TaskGroup): number {
  const stops = (Tasks ?? []).map((task) =>
    preStopsOf(task).reduce((ns, { Timeout }) => ns + Timeout, task.ShutdownDelay + task.KillTimeout),
  );
  return (Update?.HealthyDeadline || 5 * minute) + (ShutdownDelay ?? 0) + Math.max(0, ...stops) + minute;
}

/** Writes the next step of a job's rolling restarts, with an evaluation if allocations are to be replaced or a deployment may continue. */
export function applyRestartStep(tx: Tx, of: Pick<Job, 'Namespace' | 'ID'>, stamp: Stamp): void {
  const { nowMs, nowNs } = stamp;
  const { transitions, abandoned } = planRestarts(tx, of, { nowMs, index: tx.index });
  const job = tx.job(of.Namespace, of.ID);
  const isDeploying = hasActiveDeployment(tx, of);
  const schedules =
    job &&
    [...transitions.values()].some(
      ({ Migrate, Restart }) => Migrate !== null || (isDeploying && Restart?.Status !== restarting),
    );
  const evals = schedules ? [jobEvaluation(job, { triggeredBy: 'alloc-stop' }, stamp)] : [];
  stopAllocs(tx, {
    ids: abandoned,
    description: 'alloc not needed because it did not become healthy in a rolling restart',
    nowNs,
  });
  updateAllocDesiredTransition(tx, { transitions, evals, nowNs });
}
