// SPDX-License-Identifier: MPL-2.0
// Paces a system job's update without a deployment, on older clients: a number of allocations at a time, with a delay between steps. The pace does not
// depend on what triggered the evaluation, such as a new node or a partly rejected plan.

import type { Allocation, Job } from '@serai/api';
import { stopReason } from '../reconcile/result.ts';

/** The batch size and delay of one step of a system job's rolling update. */
export interface RollingStep {
  /** how many may be replaced now */
  readonly parallel: number;
  /** nanoseconds until more may be replaced */
  readonly waitNs: number;
}

/**
 * Returns how many of a system job's allocations its rolling update may replace now, and how long it waits before the
 * next ones. Undefined if all are updated at once.
 */
export function rollingStep(job: Job, allocs: readonly Allocation[], nowNs: number): RollingStep | undefined {
  const update =
    job.Update.MaxParallel > 0 ? job.Update : job.TaskGroups?.find((group) => group.Update)?.Update;
  if (!update || update.MaxParallel <= 0 || update.Stagger <= 0) return undefined;
  const recent = replacedAt(job, allocs).filter((atNs) => nowNs - atNs < update.Stagger);
  const sinceNs = recent.length === 0 ? 0 : nowNs - Math.min(...recent);
  return { parallel: Math.max(0, update.MaxParallel - recent.length), waitNs: update.Stagger - sinceNs };
}

/** When allocations of this version took the place of older ones, Unix nanoseconds. */
function replacedAt(job: Job, allocs: readonly Allocation[]): number[] {
  const replaced = new Set<string>();
  for (const alloc of allocs) if (alloc.DesiredDescription === stopReason.updating) replaced.add(alloc.ID);
  if (replaced.size === 0) return [];
  return allocs
    .filter(
      (alloc) => alloc.Job?.JobModifyIndex === job.JobModifyIndex && replaced.has(alloc.PreviousAllocation),
    )
    .map((alloc) => alloc.CreateTime);
}
