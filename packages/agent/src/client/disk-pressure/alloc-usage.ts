// SPDX-License-Identifier: MPL-2.0
// Measures what one allocation uses of the file system that holds its directory.

import { stat } from 'node:fs/promises';
import { findTaskGroup } from '#model';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import { deletedFileUsage } from './deleted-files.ts';
import { type AllocUsage, bytesPerInode, limitOf, maxThresholdBytes } from './eviction-plan.ts';

/** Entries that are measured beyond those that an allocation's size allows. With more, it counts as above its size. */
const maxExtraEntries = maxThresholdBytes / bytesPerInode;

/** Measures an allocation's bytes and inodes on disk. Returns undefined if it has no directory or `ephemeral_disk` size. */
export async function measureAlloc(
  runner: AllocRunner,
  signal: AbortSignal,
): Promise<AllocUsage | undefined> {
  const sizeMb = findTaskGroup(runner.alloc.Job, runner.alloc.TaskGroup)?.EphemeralDisk?.SizeMB;
  const device = (await stat(runner.dir.path).catch(() => undefined))?.dev;
  if (sizeMb === undefined || device === undefined) return undefined;
  const tree = await runner.dir.usage({ maxEntries: limitOf(sizeMb, 'inodes') + maxExtraEntries, signal });
  const stats = await Promise.all(runner.tasks.values().map((task) => task.stats().catch(() => undefined)));
  const pids = stats.flatMap((usage) => Object.keys(usage?.Pids ?? {}).map(Number));
  const deleted = await deletedFileUsage(pids, { device, signal });
  // A daemon that fails must not exempt the allocation's other files.
  const layers = await Promise.all(
    runner.tasks.values().map((task) => task.layerBytes(device).catch(() => 0)),
  );
  return {
    id: runner.id,
    sizeMb,
    bytes: layers.reduce((sum, bytes) => sum + bytes, tree.bytes + deleted.bytes),
    inodes: tree.inodes + deleted.inodes,
    complete: tree.complete,
  };
}
