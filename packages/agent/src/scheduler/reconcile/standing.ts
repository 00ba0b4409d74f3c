// SPDX-License-Identifier: MPL-2.0
// Does an allocation still count towards its group?

import type { Allocation, Job } from '@serai/api';
import { clientStatus, isClientTerminal, isOfJob, isServerTerminal, isSinceStart, isTerminal } from '#model';
import { reschedulePolicyOf } from './reschedule.ts';
import { stopReason } from './result.ts';

/**
 * Whether the scheduler counts an allocation toward its task group's `count`. `kept`: it counts. `failed`: it counts
 * unless it can be rescheduled. `gone`: it has ended and no longer counts.
 */
export type Standing = 'kept' | 'failed' | 'gone';

/** Determines whether the scheduler still counts an allocation toward its task group's `count`. */
export function standingOf(alloc: Allocation, isBatch: boolean): Standing {
  return isBatch ? batchStanding(alloc) : serviceStanding(alloc);
}

function serviceStanding(alloc: Allocation): Standing {
  if (isServerTerminal(alloc)) return 'gone';
  if (alloc.ClientStatus === clientStatus.complete || alloc.ClientStatus === clientStatus.lost) return 'gone';
  return alloc.ClientStatus === clientStatus.failed ? 'failed' : 'kept';
}

/**
 * Whether a drain or `alloc stop` ends an allocation for good: it belongs to a batch group that is never rescheduled,
 * and nobody asked for its replacement.
 */
export function runsOnlyOnce(alloc: Allocation): boolean {
  if (alloc.Job?.Type !== 'batch' || alloc.DesiredTransition.ForceReschedule) return false;
  const policy = reschedulePolicyOf(alloc);
  return policy !== null && !policy.Unlimited && policy.Attempts <= 0;
}

/** Classifies a batch allocation. A completed one is not run again, and neither is a stopped one that runs only once. */
function batchStanding(alloc: Allocation): Standing {
  if (isServerTerminal(alloc)) return alloc.DesiredDescription === stopReason.notReplaced ? 'kept' : 'gone';
  if (alloc.ClientStatus === clientStatus.complete) return 'kept';
  if (alloc.ClientStatus === clientStatus.failed) return 'failed';
  return isClientTerminal(alloc) ? 'gone' : 'kept';
}

/**
 * Drops finished allocations that must not count toward a task group: those of a purged job with the same ID, and a
 * batch job's allocations of older versions, so that the new version runs again.
 */
export function withoutOldAllocs(allocs: readonly Allocation[], job: Job): Allocation[] {
  const isBatch = job.Type === 'batch';
  return allocs.filter((alloc) => {
    const older =
      alloc.Job !== null && (!isOfJob(alloc, job) || (isBatch && alloc.Job.Version < job.Version));
    return !(older && isTerminal(alloc));
  });
}

/** Returns, by name, the allocations that were lost, drained or preempted and have had no replacement since. */
export function unreplacedAllocs(job: Job, allocs: readonly Allocation[]): Map<string, Allocation> {
  const gaveWay = ({ DesiredDescription: reason }: Allocation): boolean =>
    reason === stopReason.surgeFailed || reason === stopReason.reconnected;
  const byAge = withoutOldAllocs(allocs, job)
    .filter((alloc) => isSinceStart(alloc, job) && !alloc.DeploymentStatus?.Canary && !gaveWay(alloc))
    .sort((a, b) => a.CreateIndex - b.CreateIndex);

  const newest = new Map(byAge.map((alloc) => [alloc.Name, alloc]));
  for (const [name, { DesiredDescription: reason, DesiredStatus, NextAllocation }] of newest) {
    const wasDisplaced =
      reason === stopReason.lost || reason === stopReason.migrating || DesiredStatus === 'evict';
    if (!wasDisplaced || NextAllocation !== '') newest.delete(name);
  }
  return newest;
}
