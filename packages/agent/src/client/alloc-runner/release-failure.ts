// SPDX-License-Identifier: MPL-2.0
// Decides when a crashing or unhealthy container fails its deployment, ahead of the healthy deadline. Pure.

import { type Allocation, crashRestarts, type Job, rootCauseEvent, type TaskGroup } from '@serai/api';
import { groupSurge, isComposeJob, isPlacedForVersion, keepsCrashing, writesData } from '#model';
import type { CheckHealth } from '../checks/check-runner.ts';
import type { HookedTask } from './alloc-hook.ts';

/** Time in milliseconds that an unhealthy container gets to recover if its predecessor was stopped for it. */
const outageGraceMs = 2_000;
/** Time in milliseconds that an unhealthy container gets to recover if waiting takes nothing down. */
const recoveryGraceMs = 30_000;

/** When an allocation fails its deployment early. */
export interface FailurePolicy {
  readonly limitsCrashes: boolean;
  readonly graceMs: number;
}

/** Returns the failure policy of an allocation in a deployment. */
export function failurePolicyOf(alloc: Allocation, job: Job, group: TaskGroup): FailurePolicy {
  // At a project's first start, a service may crash until its database has been set up.
  const isUpdate = isPlacedForVersion(alloc) && job.Version > (job.Release?.StartVersion ?? 0);
  const isOutage = isUpdate && alloc.PreviousAllocation !== '' && groupSurge(group) === 0;
  // A database may be recovering its data, and its file says nothing about how long that may take.
  const mayRecover = group.Tasks?.some(
    (task) => writesData(task) && !task.Healthcheck?.StartPeriod && !task.Healthcheck?.Retries,
  );
  return {
    limitsCrashes: isUpdate && isComposeJob(job),
    graceMs: isOutage && !mayRecover ? outageGraceMs : recoveryGraceMs,
  };
}

/** Returns why and when, in Unix milliseconds, an allocation fails unless something changes. */
export function comingFailure(
  { limitsCrashes, graceMs }: FailurePolicy,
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
  const crashing = limitsCrashes && tasks.find(({ state }) => keepsCrashing(state));
  if (crashing) {
    const { name, state } = crashing;
    const end = rootCauseEvent(state) ?? state.Events?.findLast(({ Type }) => Type === 'Terminated');
    return {
      reason: `${name} crashed ${crashRestarts(state)} times (${end?.DisplayMessage ?? 'cause unknown'})`,
      atMs: 0,
    };
  }
  return checks
    .flatMap(({ container }) => {
      if (container?.failedSinceMs === undefined) return [];
      const { failedSinceMs, longestStartMs } = container;
      // A verdict from before the wait began, as while a dump was loaded, must be confirmed.
      const sinceMs = failedSinceMs < beganMs ? beganMs + longestStartMs : failedSinceMs;
      return { reason: failedCheckReason(container), atMs: sinceMs + graceMs };
    })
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
