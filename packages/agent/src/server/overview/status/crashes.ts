// SPDX-License-Identifier: MPL-2.0
// Decides which crashes affect a service's status, and for how long. Pure.
//
// Example: the only instance of a service runs for 40 seconds, crashes, runs for 5 seconds and crashes again. That is a
// crash loop, so the service is `crashing` until the task has run for 80 seconds: twice its longest recent run. With a
// second instance that serves, the service would be `degraded` for that time.

import { type Allocation, isRequestedRestart, type Job, type TaskState } from '@serai/api';
import {
  type CrashHistory,
  type CrashLoopRule,
  isCrashLoop,
  isPlacedForVersion,
  isSkippedGroup,
  loopCrashes,
  steadyRunMs,
  tasksUpdated,
} from '#model';
import { stopReason } from '#scheduler';
import { isAbandoned } from './absence.ts';
import { lastFailure, type TaskFailure } from './failures.ts';
import type { CrashProblem, Service } from './service.ts';

/** A task that has run for this long is in no crash loop, in milliseconds. */
const maxLoopRunMs = 15 * 60_000;
/** A crash after a run of this length is unrelated to earlier ones, in milliseconds. */
const unrelatedRunMs = 6 * 3_600_000;
/** How long a crash outside a loop counts after the restart, in milliseconds. */
const singleCrashMs = 2 * 60_000;

const loopRule: CrashLoopRule = { minCrashes: loopCrashes, shortRuns: { count: 1, underMs: maxLoopRunMs } };
const repeatRule: CrashLoopRule = {
  minCrashes: loopCrashes,
  shortRuns: { count: 1, underMs: unrelatedRunMs },
};

/**
 * loop       it has crashed before, and ran for less than 15 minutes this time
 * repeated   it has crashed before, and ran for less than 6 hours this time
 * replaced   it is in no loop, but its allocation has failed
 * isolated   none of these. It is ignored while another instance serves
 */
type CrashKind = 'loop' | 'repeated' | 'replaced' | 'isolated';

/** The last crash of one allocation or task. */
export interface Crash {
  readonly kind: CrashKind;
  readonly alloc: Allocation;
  /** The ID of the allocation that runs the task again: the same one, or its replacement. */
  readonly instanceId: string;
  readonly failure: TaskFailure;
  readonly restarts: number;
  /** Whether the task has not been started again yet. */
  readonly awaitsStart: boolean;
  readonly sinceMs: number;
  /** When it stops counting. The time runs from the next start, so no restart delay can outlast it. */
  readonly endMs: number;
}

/** Returns how long a task must run after a crash until that no longer counts, in milliseconds. */
function recoveryMs(kind: CrashKind, { runsMs }: CrashHistory): number {
  if (kind !== 'loop') return singleCrashMs;
  const longestRunMs = Math.max(...runsMs.filter((ms) => ms < maxLoopRunMs));
  return Math.min(maxLoopRunMs, Math.max(steadyRunMs, 2 * longestRunMs));
}

/** Whether an allocation was placed by a deployment that has not found it healthy. */
export const isNotYetHealthy = (alloc: Allocation): boolean =>
  alloc.DeploymentID !== '' && isPlacedForVersion(alloc) && !alloc.DeploymentStatus?.Healthy;

/** Whether the deployment that placed an allocation has found it healthy after this time. */
function becameHealthyAfter(alloc: Allocation, atMs: number): boolean {
  const { Healthy, Timestamp = '' } = alloc.DeploymentStatus ?? {};
  return Healthy === true && isPlacedForVersion(alloc) && Date.parse(Timestamp) > atMs;
}

/** Returns when a crash loop began. The node records that for runs of less than a minute; otherwise the events tell. */
function loopSinceMs({ CrashingSince, Events }: TaskState, { atMs, history }: TaskFailure): number {
  const [lastRunMs = 0] = history.runsMs;
  if (CrashingSince && lastRunMs < steadyRunMs) return Math.min(atMs, CrashingSince / 1e6);
  const firstRestart = Events?.find(
    (event) =>
      event.Type === 'Restarting' && !isRequestedRestart(event) && event.Time / 1e6 > atMs - maxLoopRunMs,
  );
  return firstRestart ? Math.min(atMs, firstRestart.Time / 1e6) : atMs;
}

function kindOfRestart(history: CrashHistory): CrashKind {
  if (isCrashLoop(history, loopRule)) return 'loop';
  return isCrashLoop(history, repeatRule) ? 'repeated' : 'isolated';
}

/** Returns the last crash of each task that is restarted within its allocation, or only of the named task. */
export function restartedCrashes(alloc: Allocation, only?: string): Crash[] {
  return Object.entries(alloc.TaskStates ?? {}).flatMap(([task, state]): Crash[] => {
    const failure = (only ?? task) === task ? lastFailure(alloc, task) : undefined;
    if (!failure || failure.history.count === 0) return [];
    const { atMs, history, restartedMs } = failure;
    const awaitsStart = restartedMs === undefined && state.State === 'pending';
    if (!awaitsStart && becameHealthyAfter(alloc, atMs)) return [];

    const kind = kindOfRestart(history);
    return [
      {
        kind,
        alloc,
        instanceId: alloc.ID,
        failure,
        restarts: kind === 'loop' ? history.count : 1,
        awaitsStart,
        sinceMs: kind === 'loop' ? loopSinceMs(state, failure) : atMs,
        endMs: awaitsStart ? Infinity : (restartedMs ?? atMs) + recoveryMs(kind, history),
      },
    ];
  });
}

/** Whether the job has changed a failed allocation's tasks since, or a later version became healthy with them. */
function isSuperseded({ state, job, group }: Service, { Job: ran }: Allocation): boolean {
  if (!ran || ran.Version >= job.Version) return false;
  const becameHealthy = (version: Job): boolean =>
    version.Stable && version.Version > ran.Version && !isSkippedGroup(version, group.Name);
  return (
    becameHealthy(job) ||
    tasksUpdated(job, ran, group.Name) ||
    state.jobVersions(job.Namespace, job.ID).some(becameHealthy)
  );
}

/** Returns when a replacement was started. One that takes too long has another problem. */
function replacementStartMs({ ClientStatus, CreateTime, TaskStates }: Allocation): number {
  const createdMs = CreateTime / 1e6;
  const starts = Object.values(TaskStates ?? {}).map(({ StartedAt }) => Date.parse(StartedAt) || 0);
  const startedMs = ClientStatus === 'pending' ? Infinity : Math.max(createdMs, ...starts);
  return Math.min(startedMs, createdMs + maxLoopRunMs);
}

/** Returns the crash that has failed an allocation, unless its replacement `next` or a later job version has succeeded. */
function replacedCrash(service: Service, alloc: Allocation, next: Allocation | undefined): Crash[] {
  const { job, group, live, task } = service;
  const failure = lastFailure(alloc);
  if (!failure || (task ?? failure.task) !== failure.task || isSuperseded(service, alloc)) return [];
  if (next?.ClientStatus === 'complete' || (isNotYetHealthy(alloc) && next?.DeploymentStatus?.Healthy))
    return [];

  // The failures of this allocation and of those that it replaced are crashes too.
  const failedAllocs = 1 + (alloc.RescheduleTracker?.Events?.length ?? 0);
  const history = { ...failure.history, count: failure.history.count + failedAllocs };
  const kind = isCrashLoop(history, loopRule) ? 'loop' : 'replaced';
  const awaitsReplacement =
    !alloc.NextAllocation &&
    alloc.DesiredStatus === 'run' &&
    job.Status !== 'dead' &&
    live.length < group.Count;
  const startedMs = next && live.includes(next) ? replacementStartMs(next) : failure.atMs;
  return [
    {
      kind,
      alloc,
      instanceId: alloc.NextAllocation,
      failure,
      restarts: 0,
      awaitsStart: awaitsReplacement || next?.ClientStatus === 'pending',
      sinceMs: failure.atMs,
      endMs: awaitsReplacement ? Infinity : startedMs + recoveryMs(kind, history),
    },
  ];
}

/** Whether an allocation has failed, and has or will get a replacement. */
const isReplaced = ({
  ClientStatus,
  DesiredDescription,
  NextAllocation,
  FollowupEvalID,
}: Allocation): boolean =>
  ClientStatus === 'failed' &&
  // It was replaced because its node was down, and failed only when that tried to start it again.
  DesiredDescription !== stopReason.lost &&
  (NextAllocation !== '' || FollowupEvalID !== '');

/** Returns a service's newest crash first, and then those that still counted when it happened. */
export function crashesOf(service: Service): Crash[] {
  const { allocs, live, task } = service;
  const failed = allocs.filter(isReplaced);
  const byId = new Map(failed.length > 0 ? allocs.map((alloc) => [alloc.ID, alloc]) : []);
  const all = [
    ...live.flatMap((alloc) => (isAbandoned(service, alloc) ? [] : restartedCrashes(alloc, task))),
    ...failed.flatMap((alloc) => replacedCrash(service, alloc, byId.get(alloc.NextAllocation))),
  ].sort((a, b) => b.failure.atMs - a.failure.atMs);
  return all.filter(({ endMs }) => endMs > (all[0]?.failure.atMs ?? 0));
}

/** Returns when the last of these crashes stops counting, or 0 if there are none. */
const lastEndMs = (crashes: readonly Crash[]): number => Math.max(0, ...crashes.map(({ endMs }) => endMs));

/**
 * Returns what crashes mean for a service in two periods: until the first of its `working` instances has recovered from
 * its crashes, and from then on.
 */
export function crashProblems(
  { job }: Service,
  crashes: readonly Crash[],
  working: readonly Allocation[],
): CrashProblem[] {
  const byInstance = Map.groupBy(crashes, ({ instanceId }) => instanceId);
  const firstRecoveryMs = Math.min(...working.map(({ ID }) => lastEndMs(byInstance.get(ID) ?? [])));
  const notIsolated = crashes.filter(({ kind }) => kind !== 'isolated');

  const stillCounting = notIsolated.filter(({ endMs }) => endMs > firstRecoveryMs);
  const whileOthersServe = problemOf(stillCounting, 'degraded', {
    fromMs: firstRecoveryMs,
    untilMs: Infinity,
  });
  const hasUnaffectedInstance = firstRecoveryMs === 0;
  if (hasUnaffectedInstance) return whileOthersServe;

  // Batch and system jobs may retry once without being reported.
  const counted = job.Type === 'service' ? crashes : notIsolated;
  const isOutage = counted.some(
    ({ kind, awaitsStart }) => kind === 'loop' || (awaitsStart && working.length === 0),
  );
  const whileAllAreAffected = problemOf(counted, isOutage ? 'crashing' : 'degraded', {
    fromMs: 0,
    untilMs: firstRecoveryMs,
  });
  return [...whileAllAreAffected, ...whileOthersServe];
}

/** Combines crashes, the newest first, into one problem that counts within a period. Without crashes, there is none. */
function problemOf(
  crashes: readonly Crash[],
  status: 'crashing' | 'degraded',
  { fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number },
): CrashProblem[] {
  const [newest] = crashes;
  if (!newest) return [];
  const goneMs = Math.min(untilMs, lastEndMs(crashes));
  const restarted = crashes.filter(({ alloc }) => alloc.ClientStatus !== 'failed');
  return [
    {
      status,
      reason: status === 'crashing' ? newest.failure.text : `an instance crashed: ${newest.failure.text}`,
      sinceMs: Math.min(...crashes.map(({ sinceMs }) => sinceMs)),
      ...(fromMs > 0 && { fromMs }),
      ...(goneMs < Infinity && { goneMs }),
      failure: newest.failure,
      instances: new Set(crashes.map(({ alloc }) => alloc)).size,
      restarts: restarted.reduce((sum, { restarts }) => sum + restarts, 0),
      replaced: crashes.length - restarted.length,
      isLoop: crashes.some(({ kind }) => kind === 'loop'),
      loopsAfterBeingHealthy: restarted.some(({ kind, alloc }) => kind === 'loop' && !isNotYetHealthy(alloc)),
      isNotYetHealthy: crashes.every(({ alloc }) => isNotYetHealthy(alloc)),
    },
  ];
}
