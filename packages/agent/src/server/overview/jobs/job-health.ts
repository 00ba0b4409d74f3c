// SPDX-License-Identifier: MPL-2.0
// Summarizes a job's health as one state. The summary is cached, so time-dependent parts are applied on each read.

import {
  type Allocation,
  type Deployment,
  type Job,
  JobOverview,
  type JobState,
  make,
  type TaskGroup,
  zeroTime,
} from '@serai/api';
import {
  hasFinished,
  isParameterized,
  isPeriodic,
  isSystemLike,
  isTerminal,
  mayFinish,
  runsOnce,
} from '#model';
import { awaitsPromotion, deploymentOfVersion, isTerminalDeployment, type StateReader } from '#state';
import { shouldServe } from '../status/absence.ts';
import { restartedCrashes } from '../status/crashes.ts';
import { awaitsChecks, failingChecksOf } from '../status/failing-checks.ts';
import { jobView, type Problem } from '../status/service.ts';
import { appliesAt, problemsOf, serviceReports } from '../status/status.ts';

/**
 * The counts and restart times of a job's allocations from which the cluster overview derives the job's health. They
 * don't depend on the current time, so they can be cached.
 */
export interface JobHealth {
  readonly overview: JobOverview;
  readonly stopped: boolean;
  /** The problems of its services. While one applies, the job is not healthy, whatever its counts. */
  readonly problems: readonly Problem[];
  /** When each allocation in a crash loop stops counting as crashing. */
  readonly calmAtMs: readonly number[];
  /** The same time, or 0, for each running allocation that fails a health check. */
  readonly unhealthyCalmAtMs: readonly number[];
  /** Whether any allocation completed, in a job that can end by itself. */
  readonly completed: boolean;
  readonly lastLaunchFailed: boolean;
}

/** Computes the time-independent part of a job's health overview. */
export function jobHealth(state: StateReader, job: Job): JobHealth {
  const view = jobView(state, job);
  const { allocs, live } = view;
  const waiting = job.Stop ? 0 : unplaced(state, job);
  // An allocation in a crash loop is pending between its restarts. It counts as crashing, not as starting.
  const running = live.filter(
    (alloc) =>
      (alloc.ClientStatus === 'running' && (crashingUntilMs(alloc) > 0 || !awaitsChecks(state, alloc))) ||
      (alloc.ClientStatus === 'pending' && restartedCrashes(alloc).some(({ awaitsStart }) => awaitsStart)),
  );
  const completed = allocs.filter(({ ClientStatus }) => ClientStatus === 'complete').length;
  const count = (job.TaskGroups ?? []).reduce((sum, group) => sum + wantedInstances(group, allocs), 0);
  const isParent = isPeriodic(job) || isParameterized(job);
  const wanted = job.Stop || isParent ? 0 : isSystemLike(job.Type) ? live.length + waiting : count;
  const done = job.Type === 'batch' ? completed : 0;
  const missing = Math.max(0, wanted - live.length - waiting - done);
  const mayComplete = job.Type !== 'service' || (job.TaskGroups ?? []).every(mayFinish);
  return {
    overview: make(JobOverview, {
      ...jobFields(job),
      Wanted: wanted,
      Running: running.length,
      Starting: live.length - running.length,
      Waiting: waiting,
      Failed: hasFailedBeforeStart(state, job) ? missing : Math.min(missing, allocs.filter(isGivenUp).length),
      Launches: isParent ? (state.jobSummary(job.Namespace, job.ID)?.Children ?? null) : null,
      Deployment: rollOut(state, job),
    }),
    stopped: job.Stop,
    problems: shouldServe(job) ? serviceReports(view).flatMap(problemsOf) : [],
    calmAtMs: running.map(crashingUntilMs).filter((ms) => ms > 0),
    unhealthyCalmAtMs: running
      .filter((alloc) => failingChecksOf(state, alloc).length > 0)
      .map(crashingUntilMs),
    completed: completed > 0 && mayComplete,
    lastLaunchFailed: isPeriodic(job) && lastLaunchFailed(state, job),
  };
}

/** Returns how many allocations of a group should be running. Those that have done their work should not. */
function wantedInstances(group: TaskGroup, allocs: readonly Allocation[]): number {
  if (!mayFinish(group)) return group.Count;
  const own = allocs.filter((alloc) => alloc.TaskGroup === group.Name && alloc.NextAllocation === '');
  if (runsOnce(group)) return own.filter((alloc) => !isTerminal(alloc)).length;
  return Math.max(0, group.Count - own.filter(hasFinished).length);
}

/** Whether a job's deployment failed while groups were still waiting for their turn. */
function hasFailedBeforeStart(state: StateReader, job: Job): boolean {
  const latest = job.Release ? deploymentOfVersion(state, job) : undefined;
  return latest?.Status === 'failed' && Boolean(latest.Waiting);
}

function jobFields(job: Job): Partial<JobOverview> {
  return {
    ID: job.ID,
    Namespace: job.Namespace,
    Name: job.Name,
    Type: job.Type,
    ParentID: job.ParentID,
    NodePool: job.NodePool,
    Datacenters: job.Datacenters,
    Priority: job.Priority,
    Version: job.Version,
    Periodic: isPeriodic(job),
    Parameterized: isParameterized(job),
    Runs: whatRuns(job),
    SubmitTime: job.SubmitTime,
    ModifyIndex: job.ModifyIndex,
  };
}

/** Lists the job's images, such as `nginx:1.27`, and command names. */
function whatRuns(job: Job): string[] {
  const named = (job.TaskGroups ?? [])
    .flatMap(({ Tasks }) => Tasks ?? [])
    .flatMap(({ Config }) => {
      const { image, command } = Config ?? {};
      if (typeof image === 'string') return [image];
      return typeof command === 'string' ? [command.slice(command.lastIndexOf('/') + 1)] : [];
    });
  return [...new Set(named)];
}

function unplaced(state: StateReader, job: Job): number {
  const blocked = state
    .evalsByJob(job.Namespace, job.ID)
    .findLast(({ Status, FailedTGAllocs }) => Status === 'blocked' && FailedTGAllocs !== null);
  const failed = Object.values(blocked?.FailedTGAllocs ?? {});
  return failed.reduce((sum, { CoalescedFailures }) => sum + CoalescedFailures + 1, 0);
}

/** Whether an allocation failed or was lost and has no replacement yet. */
const isGivenUp = ({ ClientStatus, DesiredStatus, NextAllocation }: Allocation): boolean =>
  (ClientStatus === 'failed' || ClientStatus === 'lost') && DesiredStatus === 'run' && !NextAllocation;

/** Returns until when an allocation counts as crashing, or 0. */
const crashingUntilMs = (alloc: Allocation): number =>
  Math.max(
    0,
    ...restartedCrashes(alloc).map(({ kind, awaitsStart, endMs }) =>
      kind === 'loop' || awaitsStart ? endMs : 0,
    ),
  );

function lastLaunchFailed(state: StateReader, job: Job): boolean {
  let last: Job | undefined;
  for (const child of state.jobsByParent(job.Namespace, job.ID))
    if (!last || child.CreateIndex > last.CreateIndex) last = child;
  if (last?.Status !== 'dead' || last.Stop) return false;
  const groups = Object.values(state.jobSummary(last.Namespace, last.ID)?.Summary ?? {});
  return groups.some(({ Complete, Failed, Lost }) => Complete === 0 && Failed + Lost > 0);
}

function rollOut(state: StateReader, job: Job): JobOverview['Deployment'] {
  const latest = state.latestDeployment(job.Namespace, job.ID);
  if (!latest || isTerminalDeployment(latest)) return null;
  const groups = Object.values(latest.TaskGroups ?? {});
  const due = groups.map(({ RequireProgressBy }) => Date.parse(RequireProgressBy)).filter((ms) => ms > 0);
  return {
    ID: latest.ID,
    Status: latest.Status,
    Version: latest.JobVersion,
    Healthy: groups.reduce((sum, { HealthyAllocs }) => sum + HealthyAllocs, 0),
    Desired: groups.reduce((sum, { DesiredTotal }) => sum + DesiredTotal, 0),
    NeedsPromotion: needsPromotion(state, latest),
    Until: due.length > 0 ? new Date(Math.min(...due)).toISOString() : zeroTime,
  };
}

function needsPromotion(state: StateReader, { Status, TaskGroups }: Deployment): boolean {
  const canaried = Object.values(TaskGroups ?? {}).filter(
    ({ DesiredCanaries, Promoted }) => DesiredCanaries > 0 && !Promoted,
  );
  return (
    Status === 'running' && canaried.length > 0 && canaried.every((group) => awaitsPromotion(state, group))
  );
}

/**
 * Returns a job's entry in the cluster overview at the given time: its cached allocation counts, how many allocations
 * are crashing or unhealthy then, and its overall health state.
 */
export function jobOverviewAt(facts: JobHealth, nowMs: number, hasFailingRequests = false): JobOverview {
  const crashing = facts.calmAtMs.filter((ms) => ms > nowMs).length;
  const unhealthy = facts.unhealthyCalmAtMs.filter((ms) => ms <= nowMs).length;
  const counts = {
    Running: facts.overview.Running - crashing - unhealthy,
    Crashing: crashing,
    Unhealthy: unhealthy,
  };
  const state = stateOf(facts, counts);
  const hasProblem = hasFailingRequests || facts.problems.some((problem) => appliesAt(problem, nowMs));
  return { ...facts.overview, ...counts, State: state === 'healthy' && hasProblem ? 'degraded' : state };
}

function stateOf(
  { overview, stopped, completed, lastLaunchFailed: failed }: JobHealth,
  {
    Running: running,
    Crashing: crashing,
    Unhealthy: unhealthy,
  }: Pick<JobOverview, 'Running' | 'Crashing' | 'Unhealthy'>,
): JobState {
  const { Starting: starting, Waiting: waiting, Failed: lost, Wanted: wanted } = overview;
  if (stopped) return running + crashing + unhealthy + starting > 0 ? 'stopping' : 'stopped';
  if (overview.Periodic) return failed ? 'failed' : 'scheduled';
  if (overview.Parameterized) return 'ready';
  if (crashing + unhealthy > 0) return running > 0 ? 'degraded' : 'failing';
  if (overview.Type === 'batch' || overview.Type === 'sysbatch') {
    if (running > 0) return 'running';
    if (starting > 0) return 'starting';
    if (waiting > 0) return 'waiting';
    if (lost > 0) return 'failed';
    if (completed) return 'complete';
    return overview.Type === 'batch' && wanted === 0 ? 'scaled-down' : 'starting';
  }
  if (wanted === 0 && overview.Type === 'system') return 'waiting';
  if (wanted === 0) return completed ? 'complete' : 'scaled-down';
  if (running === 0 && lost > 0 && starting === 0) return 'failing';
  if (overview.Deployment && waiting === 0) return 'deploying';
  if (running >= wanted) return 'healthy';
  if (running > 0) return lost + waiting > 0 ? 'degraded' : 'starting';
  return waiting > 0 ? 'waiting' : 'starting';
}
