// SPDX-License-Identifier: MPL-2.0
// The kill signal and kill timeout of a task. Pure.

import type { Allocation, Task, TaskState } from '@serai/api';
import { parseSignal } from '#base';
import { composeStopNs, isComposeJob, isPlacedForVersion, writesData } from '#model';

const nsPerMs = 1_000_000;
/** Time in milliseconds between the kill signal and SIGKILL for a task that sets no `kill_timeout`. */
const defaultKillTimeoutMs = 5_000;
/** Time in milliseconds between the kill signal and SIGKILL for an unhealthy container whose release has failed. */
const failedReleaseStopMs = 2_000;

/**
 * Returns how long a task may take to stop at most. The unhealthy container of a failed Compose release holds up the
 * rollback, so it gets less than Compose's default, unless it has data. Any other `stop_grace_period` is honored.
 */
export function longestStopMs(alloc: Allocation, task: Task | undefined, { Healthcheck }: TaskState): number {
  const hasFailed =
    isComposeJob(alloc.Job) && isPlacedForVersion(alloc) && alloc.DeploymentStatus?.Healthy === false;
  const isCutShort = hasFailed && Healthcheck?.Status === 'critical' && task?.KillTimeout === composeStopNs;
  return isCutShort && !writesData(task) ? failedReleaseStopMs : Infinity;
}

/** Returns a task's kill signal and its kill timeout, capped at the client's maximum. */
export function stopParameters(
  task: Pick<Task, 'KillSignal' | 'KillTimeout'> | undefined,
  maxKillTimeoutMs: number,
): { signal: string; timeoutMs: number } {
  const asked = (task?.KillTimeout ?? 0) / nsPerMs;
  return {
    // An empty signal selects the driver's default. Earlier releases accepted jobs with unknown signals.
    signal: task && parseSignal(task.KillSignal) !== undefined ? task.KillSignal : '',
    timeoutMs: Math.min(asked > 0 ? asked : defaultKillTimeoutMs, maxKillTimeoutMs),
  };
}
