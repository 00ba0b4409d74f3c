// SPDX-License-Identifier: MPL-2.0
// The one definition of how a service is doing. Attention, alerts, `compose ps` and the web UI all read this. Pure.

import type { Allocation } from '@serai/api';
import { exitedByItself, hasFinished, hasRunOnce, isScheduledGroup, isStoppedGroup, runsOnce } from '#model';
import {
  endedTask,
  failedRun,
  givenUpProblem,
  outageProblem,
  placementOf,
  type UnplacedProblem,
  unplacedProblem,
} from './absence.ts';
import { failingCheckProblem, flappingCheckProblem, ownFailingChecks } from './checks.ts';
import { type Crash, crashesOf, crashProblems } from './crashes.ts';
import { awaitsChecks } from './failing-checks.ts';
import { type RequestFailures, requestProblem } from './requests.ts';
import {
  type CrashProblem,
  type InstanceProblem,
  type JobView,
  type Problem,
  type Service,
  type Status,
  servicesOf,
} from './service.ts';

/** All that is known about how a service is doing. It holds for any time until the job's rows change. */
export interface ServiceReport {
  readonly service: Service;
  /** The instances that run and pass their checks. */
  readonly working: readonly Allocation[];
  readonly crashes: readonly Crash[];
  readonly crashing: readonly CrashProblem[];
  readonly givenUp: InstanceProblem | undefined;
  readonly failingCheck: InstanceProblem | undefined;
  readonly flappingCheck: InstanceProblem | undefined;
  readonly unplaced: UnplacedProblem | undefined;
  readonly outage: Problem | undefined;
}

/** Examines each service of a Compose project, or each group of another job. */
export function serviceReports(view: JobView): ServiceReport[] {
  const placement = placementOf(view);
  return servicesOf(view).map((service) => {
    const working = service.live.filter((alloc) => isWorking(service, alloc));
    const crashes = crashesOf(service);
    const unplaced = unplacedProblem(service, view, placement);
    return {
      service,
      working,
      crashes,
      crashing: crashProblems(service, crashes, working),
      givenUp: unplaced ? undefined : givenUpProblem(service, view),
      failingCheck: failingCheckProblem(service),
      flappingCheck: flappingCheckProblem(service),
      unplaced,
      outage: outageProblem(service, view, placement),
    };
  });
}

function isWorking(service: Service, alloc: Allocation): boolean {
  if (alloc.ClientStatus !== 'running' || endedTask(service, alloc)) return false;
  const { task, group, state } = service;
  const own = (group.Tasks ?? []).filter(({ Name, Lifecycle }) => (task ? Name === task : !Lifecycle));
  if (own.some(({ Name }) => alloc.TaskStates?.[Name]?.State === 'pending')) return false;
  return ownFailingChecks(service, alloc).length === 0 && !awaitsChecks(state, alloc);
}

/** A service's status at one time. Only a problem has a reason and a beginning. */
export interface ServiceStatus {
  readonly status: Status;
  readonly reason?: string;
  readonly sinceMs?: number;
}

/** Whether a status means that none of a service's instances can be relied on. */
export const isOutage = (status: Status): boolean =>
  ['crashing', 'unhealthy', 'failing', 'down'].includes(status);

/** Returns the past, present and future problems of a report, causes before their effects. A start is no problem. */
export function problemsOf({
  givenUp,
  crashing,
  failingCheck,
  flappingCheck,
  unplaced,
  outage,
}: ServiceReport): Problem[] {
  return [givenUp, ...crashing, failingCheck, flappingCheck, unplaced, outage]
    .filter((problem) => problem !== undefined)
    .filter(({ status }) => status !== 'starting');
}

/** Whether a problem counts at this time. */
export const appliesAt = ({ fromMs = 0, goneMs = Infinity }: Problem, nowMs: number): boolean =>
  fromMs <= nowMs && nowMs < goneMs;

/** What the leader knows at one moment, apart from the cluster state. */
export interface Observations {
  readonly nowMs: number;
  /** The last sign of life of each node that is silent or down, by ID. Its allocations still count as running. */
  readonly unreachable: ReadonlyMap<string, number>;
  readonly requests: RequestFailures;
}

/** Returns a service's status at the time of the observations. */
export function statusAt(
  report: ServiceReport,
  { nowMs, unreachable, requests }: Observations,
): ServiceStatus {
  const { service, working } = report;
  if (service.job.Stop) return { status: 'stopped' };
  if (working.length > 0 && working.every(({ NodeID }) => unreachable.has(NodeID))) {
    const sinceMs = Math.max(...working.map(({ NodeID }) => unreachable.get(NodeID) ?? 0));
    return { status: 'down', reason: 'its node sends no heartbeats', sinceMs };
  }

  const problems = [...problemsOf(report), requestProblem(service, working, requests), runProblem(service)]
    .filter((problem) => problem !== undefined)
    .filter((problem) => appliesAt(problem, nowMs));
  const worst = problems.find(({ status }) => isOutage(status)) ?? problems[0];
  return worst
    ? { status: worst.status, reason: worst.reason, sinceMs: worst.sinceMs }
    : { status: statusWithoutProblem(report) };
}

/** Runs are jobs of their own, so a cached report would miss their changes. */
function runProblem({ state, job, group }: Service): Problem | undefined {
  const failure = isScheduledGroup(group) && !isStoppedGroup(group) && failedRun(state, job, group.Name);
  return failure
    ? { status: 'degraded', reason: `its last run failed: ${failure.cause}`, sinceMs: failure.sinceMs }
    : undefined;
}

function statusWithoutProblem({ service, working }: ServiceReport): Status {
  const { job, group, allocs, live } = service;
  if (isStoppedGroup(group)) return 'stopped';
  if (isScheduledGroup(group)) return 'scheduled';
  if (group.Count === 0) return 'stopped';
  if (runsOnce(group))
    return hasRunOnce(job, group, allocs) ? 'completed' : live.length > 0 ? 'starting' : 'stopped';
  const exited = live.filter((alloc) => exitedByItself(endedTask(service, alloc)));
  if (working.length + exited.length + allocs.filter(hasFinished).length >= group.Count)
    return working.length > 0 ? 'healthy' : 'completed';
  return working.length > 0 && live.some(({ ClientStatus }) => ClientStatus === 'unknown')
    ? 'degraded'
    : 'starting';
}
