// SPDX-License-Identifier: MPL-2.0
// Decides which finished allocations to garbage collect. Pure.

import type { Allocation } from '@serai/api';
import { findTaskGroup, isDiskSetAside, isServerTerminal, keepsDisk } from '#model';

/** Time in milliseconds that a replacement has to claim a finished allocation's ephemeral disk, once it is due. */
const diskHandoverMs = 5 * 60_000;
/** Longest reschedule delay in milliseconds for which a failed allocation's ephemeral disk is kept. */
const maxDiskHoldDelayMs = 60 * 60_000;

/**
 * Returns how long after its end an allocation is exempt from automatic garbage collection, in milliseconds, because a
 * replacement may inherit its ephemeral disk. A client is not told about replacements on other nodes.
 */
export function diskHoldMs(alloc: Allocation, hasFailed: boolean): number {
  // The servers decide when such a disk goes.
  if (isDiskSetAside(alloc)) return Number.POSITIVE_INFINITY;
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  if (!keepsDisk(group)) return 0;
  if (!hasFailed) return isServerTerminal(alloc) ? diskHandoverMs : 0;
  const policy = group?.ReschedulePolicy;
  const delayMs = policy?.Unlimited || policy?.Attempts ? Math.max(policy.Delay, policy.MaxDelay) / 1e6 : 0;
  return diskHandoverMs + Math.min(delayMs, maxDiskHoldDelayMs);
}

/** A candidate for the client's allocation garbage collection. */
export interface CollectableAlloc {
  readonly id: string;
  /** Whether it is finished and may be removed. */
  readonly over: boolean;
  /** When it finished, in Unix milliseconds. */
  readonly endedMs: number;
}

/** The disk and inode usage that drives the client's garbage collection. */
export interface DiskState {
  readonly diskUsedPercent: number;
  readonly inodesUsedPercent: number;
}

/** The thresholds above which a client garbage-collects allocations. */
export interface CollectionLimits {
  readonly diskUsagePercent: number;
  readonly inodeUsagePercent: number;
  readonly maxAllocs: number;
}

/** The allocations to garbage collect, and why. */
export interface CollectionPlan {
  /** Oldest first. */
  readonly ids: readonly string[];
  readonly reason: string;
}

/**
 * Chooses the finished allocations to garbage collect. If there are too many, enough to reach the limit. If the disk is
 * too full, one at a time.
 */
export function planCollection(
  allocs: readonly CollectableAlloc[],
  disk: DiskState,
  limits: CollectionLimits,
): CollectionPlan | undefined {
  const ended = allocs
    .filter((alloc) => alloc.over)
    .sort((a, b) => a.endedMs - b.endedMs || (a.id < b.id ? -1 : 1));
  if (ended.length === 0) return undefined;
  const surplus = allocs.length - limits.maxAllocs;
  if (surplus > 0)
    return {
      ids: ended.slice(0, surplus).map((alloc) => alloc.id),
      reason: `number of allocations (${allocs.length}) is over the limit (${limits.maxAllocs})`,
    };
  const full = (used: number, limit: number, what: string): CollectionPlan | undefined =>
    used > limit
      ? {
          ids: ended.slice(0, 1).map((alloc) => alloc.id),
          reason: `${what} usage of ${used.toFixed(0)} is over gc threshold of ${limit.toFixed(0)}`,
        }
      : undefined;
  return (
    full(disk.diskUsedPercent, limits.diskUsagePercent, 'disk') ??
    full(disk.inodesUsedPercent, limits.inodeUsagePercent, 'inode')
  );
}
