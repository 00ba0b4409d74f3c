// SPDX-License-Identifier: MPL-2.0
// Decides whether a file system is under pressure, and which allocations to evict. Pure.

import { diskReserves, type FileSystemUsage } from '#base';

const mib = 1024 * 1024;
/**
 * Upper bound in bytes of the disk pressure threshold, which is otherwise 10% of the file system. With more available,
 * there is no pressure.
 */
export const maxThresholdBytes = diskReserves(Infinity).allocations;
/**
 * Upper bound of the disk pressure threshold for free inodes, which is otherwise 5% of all inodes. With more free,
 * there is no pressure.
 */
const maxThresholdInodes = 100_000;
/**
 * The bytes of `ephemeral_disk` size that entitle an allocation to one inode when a client picks allocations to evict
 * from a full disk. `ephemeral_disk` has no inode count of its own.
 */
export const bytesPerInode = 4096;
/** Nothing is evicted unless allocations together exceed their sizes by this fraction of the threshold. */
const minExcessFraction = 0.25;

/** A resource that a client's file system can run out of, causing evictions: bytes or inodes. */
export type DiskResource = 'bytes' | 'inodes';

/** A shortage on a client's disk: free bytes or inodes are below the threshold at which allocations are evicted. */
export interface Pressure {
  readonly resource: DiskResource;
  readonly free: number;
  readonly threshold: number;
}

/**
 * An allocation's measured disk usage and its `ephemeral_disk` size, from which a client chooses what to evict from a
 * full disk.
 */
export interface AllocUsage {
  readonly id: string;
  /** The group's `ephemeral_disk` size. */
  readonly sizeMb: number;
  readonly bytes: number;
  readonly inodes: number;
  /** The part of both in files that changed since the disk last had ample space. */
  readonly recent: Readonly<Record<DiskResource, number>>;
  /** False if measuring stopped at its bounds. */
  readonly complete: boolean;
}

/** An allocation to evict, and the disk resource that it overuses. */
export interface Eviction {
  readonly alloc: AllocUsage;
  readonly resource: DiskResource;
}

/**
 * Returns the resources of a file system (bytes, inodes) whose free amount is below the disk pressure threshold. Some
 * file systems report no size or no inodes.
 */
export function pressuresOf(disk: FileSystemUsage): Pressure[] {
  return levelsOf(disk).filter(({ free, threshold }) => free < threshold);
}

/** Whether a file system has twice its thresholds free. Whoever writes after that time causes a later pressure. */
export function hasAmpleSpace(disk: FileSystemUsage): boolean {
  return levelsOf(disk).every(({ free, threshold }) => free >= 2 * threshold);
}

/** Returns how much can be used before a file system no longer has ample space. What it doesn't report is unlimited. */
export function headroomOf(disk: FileSystemUsage): { readonly diskBytes: number; readonly inodes: number } {
  const [diskBytes = Infinity, inodes = Infinity] = levelsOf(disk).map(({ free, threshold }) =>
    threshold > 0 ? free - 2 * threshold : Infinity,
  );
  return { diskBytes, inodes };
}

function levelsOf(disk: FileSystemUsage): Pressure[] {
  return [
    { resource: 'bytes', free: disk.available, threshold: diskReserves(disk.size).allocations },
    {
      resource: 'inodes',
      free: disk.inodesFree,
      threshold: Math.min(disk.inodes * 0.05, maxThresholdInodes),
    },
  ];
}

/**
 * Converts an allocation's `ephemeral_disk` size in MB to the number of bytes or inodes above which it may be evicted
 * from a full disk.
 */
export function limitOf(sizeMb: number, resource: DiskResource): number {
  return resource === 'bytes' ? sizeMb * mib : (sizeMb * mib) / bytesPerInode;
}

/**
 * Returns the allocations to evict from a nearly full disk: the one furthest above its `ephemeral_disk` size first, and
 * no more than it takes to end the disk pressure. Only recent files count as excess, since older ones are not the cause.
 */
export function planEvictions(disk: FileSystemUsage, allocs: readonly AllocUsage[]): Eviction[] {
  const plan: Eviction[] = [];
  for (const { resource, free, threshold } of pressuresOf(disk)) {
    // A tree that can't be measured could hide anything, so it counts as at least one threshold above its size.
    const used = (alloc: AllocUsage): number =>
      Math.max(alloc[resource], alloc.complete ? 0 : limitOf(alloc.sizeMb, resource) + threshold);
    const excess = (alloc: AllocUsage): number =>
      Math.min(
        used(alloc) - limitOf(alloc.sizeMb, resource),
        alloc.complete ? alloc.recent[resource] : Infinity,
      );
    const planned = plan.map(({ alloc }) => alloc);
    const candidates = allocs
      .filter((alloc) => excess(alloc) > 0 && !planned.includes(alloc))
      .sort((a, b) => excess(b) - excess(a) || (a.id < b.id ? -1 : 1));
    let expectedFree = planned.reduce((sum, alloc) => sum + used(alloc), free);
    let excessLeft = candidates.reduce((sum, alloc) => sum + excess(alloc), 0);
    for (const alloc of candidates) {
      if (expectedFree >= threshold || excessLeft < threshold * minExcessFraction) break;
      plan.push({ alloc, resource });
      expectedFree += used(alloc);
      excessLeft -= excess(alloc);
    }
  }
  return plan;
}

/** Describes an eviction for the job's owner: usage, limit and fix. */
export function evictionMessage({ alloc, resource }: Eviction): string {
  const limit = limitOf(alloc.sizeMb, resource);
  const size = `its ephemeral_disk size of ${alloc.sizeMb} MB`;
  const atLeast = alloc.complete ? '' : 'at least ';
  let cause = `had too many or too deeply nested files to be checked against ${size}`;
  if (alloc[resource] > limit)
    cause =
      resource === 'bytes'
        ? `used ${atLeast}${Math.ceil(alloc.bytes / mib)} MB, more than ${size}`
        : `had ${atLeast}${alloc.inodes} files, more than the ${limit} allowed by ${size}`;
  return (
    `Evicted: the node is low on ${resource === 'bytes' ? 'disk space' : 'inodes'} and the allocation ${cause}. ` +
    'Its files were deleted. Raise ephemeral_disk { size } in the group, or write to a volume'
  );
}
