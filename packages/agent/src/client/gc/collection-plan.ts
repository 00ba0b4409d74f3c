// SPDX-License-Identifier: MPL-2.0
// Decides which finished allocations to garbage collect. Pure.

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
