// SPDX-License-Identifier: MPL-2.0
// How full a file system is, and how much of it each large writer leaves free. Alerts are derived from the same numbers.

import { statfs } from 'node:fs/promises';

const gib = 2 ** 30;

/** A file system's capacity and usage. Sizes are in bytes. */
export interface FileSystemUsage {
  readonly size: number;
  readonly free: number;
  /** The space available to non-root users. */
  readonly available: number;
  readonly inodes: number;
  readonly inodesFree: number;
}

/** The size of a file system, and how much of it is available. */
export type DiskSpace = Pick<FileSystemUsage, 'size' | 'available'>;

/** Measures the file system that holds a path. */
export async function fileSystemUsage(path: string): Promise<FileSystemUsage> {
  const { bsize, blocks, bfree, bavail, files, ffree } = await statfs(path);
  return {
    size: blocks * bsize,
    free: bfree * bsize,
    available: bavail * bsize,
    inodes: files,
    inodesFree: ffree,
  };
}

/** Returns the percentages in use, as `df` computes them. What a file system doesn't report is 0. */
export function usedPercent(disk: FileSystemUsage): { readonly bytes: number; readonly inodes: number } {
  const used = disk.size - disk.free;
  return {
    bytes: (used / Math.max(1, used + disk.available)) * 100,
    inodes: disk.inodes > 0 ? ((disk.inodes - disk.inodesFree) / disk.inodes) * 100 : 0,
  };
}

/**
 * Returns the available bytes below which pushed images are rejected, retained logs are deleted, allocations are evicted,
 * a server skips its own snapshots, and restores and moves fail.
 */
export function diskReserves(
  sizeBytes: number,
): Readonly<Record<'images' | 'logs' | 'allocations' | 'snapshots' | 'restores', number>> {
  const tenth = sizeBytes / 10;
  return {
    images: Math.min(2 * gib, tenth),
    logs: Math.min(gib, tenth),
    allocations: Math.min(gib, tenth),
    snapshots: gib,
    restores: Math.min(gib / 4, sizeBytes / 100),
  };
}
