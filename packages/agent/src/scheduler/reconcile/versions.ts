// SPDX-License-Identifier: MPL-2.0
// Which job version a replacement gets. One that is unpromoted, unproven or failed does not take a working one's place.

import type { Allocation, Job, TaskGroup } from '@serai/api';
import {
  isProven,
  isTerminal,
  migrateSurge,
  mountsFromNode,
  neededDuringDrain,
  reportedHealth,
  ServingCount,
  servingLevel,
  updateSurge,
} from '#model';
import { without } from './alloc-lists.ts';
import { olderVersion } from './canaries.ts';
import { dropped, type GroupAllocs, type GroupContext, isCanarying } from './group-allocs.ts';
import { stopReason } from './result.ts';

/** Returns the older version that the replacement of an allocation keeps, or undefined if it gets the current one. */
export function versionBefore(context: GroupContext, alloc: Allocation): Job | undefined {
  const { input, job, group, state, collected } = context;
  if (isCanarying(context)) return olderVersion(job, [alloc]);
  if (alloc.DesiredTransition.UseCurrentVersion) return undefined;

  // A replacement may be the first instance of a stop-first update. A start-first update must not begin with a stop.
  const { Migrate, Surge } = alloc.DesiredTransition;
  const skipsSurge = Migrate && !Surge && updateSurge(group) > 0 && job === input.job;
  const isUnproven = (state.PlacedAllocs > 0 || skipsSurge) && state.HealthyAllocs === 0;
  const keepsVersion =
    collected.progress.failed || (isUnproven && (isProven(alloc) || state.UnhealthyAllocs > 0));
  return keepsVersion ? olderVersion(job, [alloc]) : undefined;
}

/** Returns the fields of a placement of this job version, or by default of the current one. */
export function inVersion({ group }: GroupContext, job: Job | undefined): { group: TaskGroup; job?: Job } {
  return job ? { group: job.TaskGroups?.find(({ Name }) => Name === group.Name) ?? group, job } : { group };
}

/**
 * Gives the working version back to the instances that a failed update has broken, if a drain needs them to serve. It
 * would otherwise wait for its deadline, and then stop the last working instance. Returns the remaining allocations.
 */
export function repairForDrain(context: GroupContext, sets: GroupAllocs): GroupAllocs {
  const { input, job, group, collected, counts } = context;
  if (!collected.progress.failed || migrateSurge(group) > 0 || keepsData(group)) return sets;

  const serving = new ServingCount(input.checks ?? {}, sets.untainted, group.Migrate);
  const needed = neededDuringDrain(group);
  if (needed <= 0 || serving.atLeast(servingLevel.full) > needed) return sets;

  // This includes an instance whose check fails right now, because its recovery would not wake the scheduler.
  const waiting = sets.untainted.filter(
    (alloc) =>
      input.tainted.get(alloc.NodeID)?.DrainStrategy && !isTerminal(alloc) && reportedHealth(alloc) !== false,
  );
  const working = olderVersion(job, waiting);
  if (!working) return sets;

  const lost = sets.lost.filter(({ NextAllocation }) => NextAllocation === '');
  const broken = [...sets.untainted, ...sets.migrate, ...sets.rescheduleNow, ...lost].filter(
    (alloc) => alloc.Job?.Version === job.Version && !isProven(alloc) && !alloc.DeploymentStatus?.Canary,
  );
  const alreadyStopped = new Set(sets.lost);
  for (const previous of broken)
    collected.place({
      name: previous.Name,
      previous,
      ...(!alreadyStopped.has(previous) && { stopPrevious: stopReason.repaired }),
      ...inVersion(context, working),
    });
  counts.destructive += broken.length;
  return { ...dropped(sets, broken), lost: without(sets.lost, broken), absent: [...sets.absent, ...broken] };
}

/** Whether an instance has data of its own, which the failed version may have converted. */
function keepsData(group: TaskGroup): boolean {
  const { Volumes, EphemeralDisk: disk } = group;
  const writesVolume = Object.values(Volumes ?? {}).some(({ ReadOnly }) => !ReadOnly);
  return writesVolume || mountsFromNode(group) || Boolean(disk?.Sticky || disk?.Migrate);
}
