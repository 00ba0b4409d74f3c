// SPDX-License-Identifier: MPL-2.0
// Decides when a crashing or unhealthy container fails its deployment, ahead of the healthy deadline. Pure.

import { type Allocation, crashRestarts, type Job, rootCauseEvent, type TaskGroup } from '@serai/api';
import {
  crashHistory,
  groupRelease,
  groupSurge,
  handsOver,
  isComposeJob,
  isCrashLoop,
  isPlacedForVersion,
  keepsCrashing,
  loopCrashes,
  steadyRunMs,
} from '#model';
import type { CheckHealth } from '../checks/check-runner.ts';
import type { HookedTask } from './alloc-hook.ts';

/** Time in milliseconds that an unhealthy container gets to recover if its predecessor was stopped for it. */
const outageGraceMs = 2_000;
/** Time in milliseconds that an unhealthy container gets to recover if waiting takes nothing down. */
const recoveryGraceMs = 30_000;

/** Whether a container is in a crash loop. During a deployment, the length of its runs does not matter. */
const isLooping = ({ state }: HookedTask): boolean =>
  isCrashLoop(crashHistory(state), { minCrashes: loopCrashes });

/** When an allocation fails its deployment early. */
export interface FailurePolicy {
  readonly limitsCrashes: boolean;
  /** Whether its predecessor was stopped for it. */
  readonly isOutage: boolean;
  /** Whether only the limit on crashes applies, because the service may just be slow to start. */
  readonly keepsDeadline?: boolean;
}

/** Returns the failure policy of an allocation in a deployment. */
export function failurePolicyOf(alloc: Allocation, job: Job, group: TaskGroup): FailurePolicy {
  // At a project's first start, a service may crash until its database has been set up.
  const isUpdate = isPlacedForVersion(alloc) && job.Version > (job.Release?.StartVersion ?? 0);
  const isOutage =
    isUpdate && alloc.PreviousAllocation !== '' && (groupSurge(group) === 0 || handsOver(group));
  const startsInTime = groupRelease(job, group.Name)?.StartsInTime ?? true;
  return {
    limitsCrashes: isUpdate && isComposeJob(job),
    isOutage,
    ...(!startsInTime && { keepsDeadline: true }),
  };
}

function crashReason({ name, state }: HookedTask): string {
  const end = rootCauseEvent(state) ?? state.Events?.findLast(({ Type }) => Type === 'Terminated');
  return `${name} crashed ${crashRestarts(state)} times (${end?.DisplayMessage ?? 'cause unknown'})`;
}

/** Describes a task's crashes if it has not run steadily since. They explain more than the output of its check. */
export function crashLoopReason(task: HookedTask | undefined, nowMs: number): string | undefined {
  if (!task || !isLooping(task)) return undefined;
  const isSteady = task.state.State === 'running' && nowMs - Date.parse(task.state.StartedAt) >= steadyRunMs;
  return isSteady ? undefined : crashReason(task);
}

/** Returns why and when, in Unix milliseconds, an allocation fails unless something changes. */
export function comingFailure(
  { limitsCrashes, isOutage, keepsDeadline }: FailurePolicy,
  {
    tasks,
    checks,
    beganMs,
  }: {
    readonly tasks: readonly HookedTask[];
    readonly checks: readonly CheckHealth[];
    readonly beganMs: number;
  },
): { readonly reason: string; readonly atMs: number } | undefined {
  const graceMs = isOutage ? outageGraceMs : recoveryGraceMs;
  const crashes = (limitsCrashes ? tasks : []).flatMap((task) => {
    const { name, state } = task;
    if (keepsCrashing(state)) return { reason: crashReason(task), atMs: 0 };
    // Each crash starts the check over, so it would never reach a verdict.
    const neverPasses = isLooping(task) && state.Healthcheck?.Status !== 'passing';
    const allowedMs = checks.find(({ container }) => container?.task === name)?.container?.allowedMs;
    const atMs = beganMs + (allowedMs ?? Infinity) + graceMs;
    return neverPasses && isOutage && !keepsDeadline ? { reason: crashReason(task), atMs } : [];
  });
  return checks
    .flatMap(({ container }) => {
      if (keepsDeadline || container?.failedSinceMs === undefined) return [];
      const { failedSinceMs, longestStartMs } = container;
      // A verdict from before the wait began, as while a dump was loaded, must be confirmed.
      const sinceMs = failedSinceMs < beganMs ? beganMs + longestStartMs : failedSinceMs;
      return { reason: failedCheckReason(container), atMs: sinceMs + graceMs };
    })
    .concat(crashes)
    .sort((a, b) => a.atMs - b.atMs)[0];
}

/** Describes a container's failing health check in one line, with its output. */
export function failedCheckReason({
  task,
  isOfImage,
  output,
}: NonNullable<CheckHealth['container']>): string {
  const check = isOfImage
    ? `its image's HEALTHCHECK, which "healthcheck: { disable: true }" turns off`
    : 'its health check';
  return `${task} fails ${check}: "${output.replace(/[\p{Cc}\s]+/gu, ' ')}"`;
}
