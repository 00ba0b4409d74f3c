// SPDX-License-Identifier: MPL-2.0
// Turns the status reports of a project's services into a release's verdict on those that no deployment judges. Pure.
//
// Example: `mail` crashed twice after 4 seconds each while its database was down. Its status is `crashing` for a minute
// after the repair, but the release passes it once it has run for 8 seconds, and only warns about the status.

import { type Allocation, type Job, millisecond } from '@serai/api';
import {
  type CrashLoopRule,
  hasFinished,
  hasRunOnce,
  isCrashLoop,
  loopCrashes,
  reportedHealth,
  runsOnce,
  steadyRunMs,
  tasksUpdated,
} from '#model';
import type { StateReader } from '#state';
import { endedTask } from '../overview/status/absence.ts';
import { ownFailingChecks } from '../overview/status/checks.ts';
import type { Crash } from '../overview/status/crashes.ts';
import { jobView } from '../overview/status/service.ts';
import { type ServiceReport, serviceReports } from '../overview/status/status.ts';

/** Why a release does not pass a service, as the end of a sentence that starts with its name. The worst comes first. */
export const verdicts = {
  incomplete: 'has not completed',
  missing: 'is not running all of its instances',
  unhealthy: 'is unhealthy',
  starting: 'is still starting',
  outdated: 'still runs an earlier release',
} as const;

/** Why a release does not pass a service. */
export type Verdict = keyof typeof verdicts;

/** A release waits for minutes at most, so it can't wait for the end of a slower loop. It warns about those. */
const fastLoopRule: CrashLoopRule = {
  minCrashes: loopCrashes,
  shortRuns: { count: 2, underMs: steadyRunMs },
};

/** Whether a task has yet to start after a crash, or to run twice as long as it last did in a fast crash loop. */
function isUnrecovered({ awaitsStart, failure }: Crash, nowMs: number): boolean {
  const { history, atMs, restartedMs = atMs } = failure;
  const [lastRunMs = 0] = history.runsMs;
  return awaitsStart || (isCrashLoop(history, fastLoopRule) && nowMs < restartedMs + 2 * lastRunMs);
}

/** Returns when an allocation's tasks were last started. */
function lastStartMs({ TaskStates }: Allocation): number {
  const events = Object.values(TaskStates ?? {}).flatMap(({ Events }) => Events ?? []);
  return Math.max(0, ...events.map(({ Type, Time }) => (Type === 'Started' ? Time / millisecond : 0)));
}

function instanceVerdict(
  { service, working, crashes }: ServiceReport,
  alloc: Allocation,
  nowMs: number,
): 'unhealthy' | 'starting' | undefined {
  // The service's task has exited while its group runs on, and no release would start it again.
  if (endedTask(service, alloc)) return undefined;
  const isCrashing = crashes.some((crash) => crash.alloc === alloc && isUnrecovered(crash, nowMs));
  if (isCrashing || ownFailingChecks(service, alloc).length > 0) return 'unhealthy';

  const isFirstStart = reportedHealth(alloc) === undefined;
  if (!working.includes(alloc)) return isFirstStart ? 'starting' : 'unhealthy';
  const minHealthyMs = (service.group.Update?.MinHealthyTime ?? 0) / millisecond;
  return isFirstStart && nowMs < lastStartMs(alloc) + minHealthyMs ? 'starting' : undefined;
}

/** Returns why a release can't pass a service, or undefined. Instances beyond the group's count may have problems. */
function serviceVerdict(report: ServiceReport, nowMs: number): Verdict | undefined {
  const { job, group, allocs, live } = report.service;
  if (runsOnce(group)) return hasRunOnce(job, group, allocs) ? undefined : 'incomplete';

  const reachable = live.filter(({ ClientStatus }) => ClientStatus !== 'unknown');
  const spare = reachable.length + allocs.filter(hasFinished).length - group.Count;
  const problems = reachable.flatMap((alloc) => instanceVerdict(report, alloc, nowMs) ?? []);
  if (spare < 0) return 'missing';
  if (problems.filter((each) => each === 'unhealthy').length > spare) return 'unhealthy';
  if (problems.length > spare) return 'starting';
  return reachable.some(({ Job }) => Job && tasksUpdated(job, Job, group.Name)) ? 'outdated' : undefined;
}

/** Returns the groups that a release does not pass, each with the worst verdict on its services. */
export function releaseVerdicts(reports: readonly ServiceReport[], nowMs: number): Map<string, Verdict> {
  const found = new Map<string, Verdict>();
  for (const [name, services] of Map.groupBy(reports, ({ service }) => service.group.Name)) {
    const own = services.map((report) => serviceVerdict(report, nowMs));
    const worst = (Object.keys(verdicts) as Verdict[]).find((verdict) => own.includes(verdict));
    if (worst) found.set(name, worst);
  }
  return found;
}

/** Returns the groups of a job that are stopped, or that a release would not pass. */
export const downGroups = (state: StateReader, job: Job, nowMs: number): string[] => [
  ...releaseVerdicts(serviceReports(jobView(state, job)), nowMs).keys(),
  ...(job.TaskGroups ?? []).filter(({ Count }) => Count === 0).map(({ Name }) => Name),
];
