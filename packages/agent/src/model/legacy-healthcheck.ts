// SPDX-License-Identifier: MPL-2.0
// The health rules of Compose jobs that Serai 0.4.0 or earlier converted. Pure.

import type { Job, Task, TaskGroup } from '@serai/api';
import { composeHealthyNs, composeStartNs, composeStopNs } from './healthcheck.ts';
/** Whether a task may never pass its image's `HEALTHCHECK`: it has no `healthcheck`, and the defaults of Serai 0.4.0. */
export const mayFailImageCheck = (job: Job | null | undefined, task: Task): boolean =>
  !task.Healthcheck && job?.Type === 'service' && Boolean(job.Release) && !job.Release?.ChecksImages;

/**
 * Returns an upper bound of `start_period + retries * interval` for a Compose task without a `healthcheck` block. Releases
 * up to 0.4.0 kept only that sum, as a part of the healthy deadline.
 */
export function impliedCheckAllowanceNs(job: Job, { Update, Run }: TaskGroup, task: Task): number {
  if (task.Healthcheck || !Update || Run === 'once') return 0;
  const waitNs = Update.MinHealthyTime === composeHealthyNs ? 0 : Update.MinHealthyTime;
  const stopNs = task.KillTimeout === composeStopNs ? 0 : task.KillTimeout;
  const otherNs = job.Meta?.['compose_layout'] === undefined ? 0 : waitNs + stopNs;
  return Math.max(0, Update.HealthyDeadline - composeStartNs - otherNs);
}
