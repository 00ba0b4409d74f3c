// SPDX-License-Identifier: MPL-2.0
// Decides when a service counts as crashing, and when that ends. Pure.

import { type Allocation, crashRestarts, isRequestedRestart, type Job, type TaskState } from '@serai/api';
import { isPlacedForVersion, isSkippedGroup, steadyRunMs, tasksUpdated } from '#model';
import { stopReason } from '#scheduler';
import { isAbandoned } from './absence.ts';
import { lastFailure, loopCrashes, type TaskFailure } from './failures.ts';
import type { CrashProblem, Service } from './service.ts';

/** A crash loop ends at the latest once the task has run this long, in milliseconds. */
const longestCalmMs = 15 * 60_000;
/** How long a single crash counts after the restart, in milliseconds. */
const singleCrashMs = 2 * 60_000;
/** Repeated crashes count even while other instances serve, unless the task ran this long, in milliseconds. */
const slowLoopRunMs = 6 * 3_600_000;

/** The last crash of one allocation or task. */
export interface Crash {
  readonly alloc: Allocation;
  /** The ID of the allocation that runs the task again: the same one, or its replacement. */
  readonly instanceId: string;
  readonly failure: TaskFailure;
  readonly restarts: number;
  readonly isLoop: boolean;
  /** Whether it counts even while other instances serve. */
  readonly isSerious: boolean;
  /** Whether it has not been started again yet. */
  readonly waits: boolean;
  readonly sinceMs: number;
  /** When it stops counting. The time runs from the next start, so no restart delay can outlast it. */
  readonly goneMs: number;
}

/** A crash loop ends once the task has run twice as long as in any recent run of the loop. */
function calmMs({ runMs, recentRunsMs }: TaskFailure, isLoop: boolean): number {
  const longestMs = Math.max(runMs, ...recentRunsMs.filter((ms) => ms < longestCalmMs));
  return isLoop ? Math.min(longestCalmMs, Math.max(steadyRunMs, 2 * longestMs)) : singleCrashMs;
}

/** Whether an allocation was placed by a deployment that has not found it healthy. */
export const isNotYetHealthy = (alloc: Allocation): boolean =>
  alloc.DeploymentID !== '' && isPlacedForVersion(alloc) && !alloc.DeploymentStatus?.Healthy;

/** Returns when a crash loop began. Only a fast one outlasts the task's events. */
function loopSinceMs({ CrashingSince, Events }: TaskState, { atMs, runMs }: TaskFailure): number {
  const first = Events?.find(
    (event) =>
      event.Type === 'Restarting' && !isRequestedRestart(event) && event.Time / 1e6 > atMs - longestCalmMs,
  );
  return Math.min(atMs, ((runMs < steadyRunMs && CrashingSince) || first?.Time || Infinity) / 1e6);
}

/** Returns the last crashes of an allocation's tasks, or of one. Those before its first deployment found it healthy are over. */
export function restartedCrashes(alloc: Allocation, only?: string): Crash[] {
  const { Healthy, Timestamp = '' } = alloc.DeploymentStatus ?? {};
  return Object.entries(alloc.TaskStates ?? {}).flatMap(([task, state]): Crash[] => {
    const count = (only ?? task) === task ? crashRestarts(state) : 0;
    const failure = count > 0 ? lastFailure(alloc, task) : undefined;
    if (!failure) return [];
    const { atMs, runMs, restartedMs } = failure;
    const waits = restartedMs === undefined && state.State === 'pending';
    if (!waits && Healthy && isPlacedForVersion(alloc) && Date.parse(Timestamp) > atMs) return [];

    const isLoop = count >= loopCrashes && runMs < longestCalmMs;
    const sinceMs = isLoop ? loopSinceMs(state, failure) : atMs;
    const goneMs = waits ? Infinity : (restartedMs ?? atMs) + calmMs(failure, isLoop);
    const isSerious = count >= loopCrashes && runMs < slowLoopRunMs;
    const restarts = isLoop ? count : 1;
    return [{ alloc, instanceId: alloc.ID, failure, restarts, isLoop, isSerious, waits, sinceMs, goneMs }];
  });
}

/** Whether the job has changed a failed allocation's tasks since, or a later version became healthy with them. */
function isSuperseded({ state, job, group }: Service, { Job: ran }: Allocation): boolean {
  if (!ran || ran.Version >= job.Version) return false;
  const ends = (each: Job): boolean =>
    each.Stable && each.Version > ran.Version && !isSkippedGroup(each, group.Name);
  return (
    ends(job) || tasksUpdated(job, ran, group.Name) || state.jobVersions(job.Namespace, job.ID).some(ends)
  );
}

/** Returns when a replacement was started. One that takes too long has another problem. */
function replacementStartMs({ ClientStatus, CreateTime, TaskStates }: Allocation): number {
  const createdMs = CreateTime / 1e6;
  const starts = Object.values(TaskStates ?? {}).map(({ StartedAt }) => Date.parse(StartedAt) || 0);
  const startedMs = ClientStatus === 'pending' ? Infinity : Math.max(createdMs, ...starts);
  return Math.min(startedMs, createdMs + longestCalmMs);
}

function replacedCrash(service: Service, alloc: Allocation, next: Allocation | undefined): Crash[] {
  const { job, group, live, task } = service;
  const failure = lastFailure(alloc);
  if (!failure || (task ?? failure.task) !== failure.task || isSuperseded(service, alloc)) return [];
  if (next?.ClientStatus === 'complete' || (isNotYetHealthy(alloc) && next?.DeploymentStatus?.Healthy))
    return [];

  const state = alloc.TaskStates?.[failure.task];
  const earlier = (state ? crashRestarts(state) : 0) + (alloc.RescheduleTracker?.Events?.length ?? 0);
  const isLoop = earlier + 1 >= loopCrashes && failure.runMs < longestCalmMs;
  const isDue =
    !alloc.NextAllocation &&
    alloc.DesiredStatus === 'run' &&
    job.Status !== 'dead' &&
    live.length < group.Count;
  const startedMs = next && live.includes(next) ? replacementStartMs(next) : failure.atMs;
  return [
    {
      alloc,
      instanceId: alloc.NextAllocation,
      failure,
      restarts: 0,
      isLoop,
      isSerious: true,
      waits: isDue || next?.ClientStatus === 'pending',
      sinceMs: failure.atMs,
      goneMs: isDue ? Infinity : startedMs + calmMs(failure, isLoop),
    },
  ];
}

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
  return all.filter(({ goneMs }) => goneMs > (all[0]?.failure.atMs ?? 0));
}

/**
 * Returns what crashes mean for a service: first while they affect all of its `working` instances, then while others
 * serve. A single restart is no problem then.
 */
export function crashProblems(
  { job }: Service,
  crashes: readonly Crash[],
  working: readonly Allocation[],
): CrashProblem[] {
  const byInstance = Map.groupBy(crashes, ({ instanceId }) => instanceId);
  const steadyMs = Math.min(...working.map(({ ID }) => lastGoneMs(byInstance.get(ID) ?? [])));
  const serious = crashes.filter(({ isSerious }) => isSerious);

  const total = steadyMs > 0 ? (job.Type === 'service' ? crashes : serious) : [];
  const isDown = total.some(({ isLoop, waits }) => isLoop || (waits && working.length === 0));
  const partial = serious.filter(({ goneMs }) => goneMs > steadyMs);
  return [
    ...problemOf(total, isDown ? 'crashing' : 'degraded', { fromMs: 0, untilMs: steadyMs }),
    ...problemOf(partial, 'degraded', { fromMs: steadyMs, untilMs: Infinity }),
  ];
}

const lastGoneMs = (crashes: readonly Crash[]): number => Math.max(0, ...crashes.map(({ goneMs }) => goneMs));

function problemOf(
  crashes: readonly Crash[],
  status: 'crashing' | 'degraded',
  { fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number },
): CrashProblem[] {
  const [newest] = crashes;
  if (!newest) return [];
  const goneMs = Math.min(untilMs, lastGoneMs(crashes));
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
      isLoop: crashes.some(({ isLoop }) => isLoop),
      isRelapse: restarted.some(({ isLoop, alloc }) => isLoop && !isNotYetHealthy(alloc)),
      isNotYetHealthy: crashes.every(({ alloc }) => isNotYetHealthy(alloc)),
    },
  ];
}
