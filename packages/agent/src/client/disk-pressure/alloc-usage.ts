// SPDX-License-Identifier: MPL-2.0
// Measures what one allocation uses of the file system that holds its directory.

import { stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { type MeasureOptions, SafeDir, type TreeUsage } from '#base';
import type { DiskFootprint, KeptTasks } from '#drivers';
import { defaultDisk, findTaskGroup } from '#model';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import { deletedFileUsage } from './deleted-files.ts';
import { type AllocUsage, bytesPerInode, limitOf, maxThresholdBytes } from './eviction-plan.ts';

/** Entries that are measured beyond those that an allocation's size allows. With more, it counts as above its size. */
const maxExtraEntries = maxThresholdBytes / bytesPerInode;

interface Measurement {
  readonly signal: AbortSignal;
  readonly sinceMs: number;
  /** Set if the stopped containers that are kept for the allocation count too. */
  readonly kept?: KeptTasks | undefined;
}

/**
 * Measures an allocation's bytes and inodes on disk, and those of the files that changed since `sinceMs`. Returns
 * undefined if it has no directory or `ephemeral_disk` size.
 */
export async function measureAlloc(
  runner: AllocRunner,
  { signal, sinceMs, kept }: Measurement,
): Promise<AllocUsage | undefined> {
  const sizeMb = findTaskGroup(runner.alloc.Job, runner.alloc.TaskGroup)?.EphemeralDisk?.SizeMB;
  const device = (await stat(runner.dir.path).catch(() => undefined))?.dev;
  if (sizeMb === undefined || device === undefined) return undefined;
  const options = { maxEntries: limitOf(sizeMb, 'inodes') + maxExtraEntries, signal, sinceMs };
  const parts = [await runner.dir.usage(options)];
  const stats = await Promise.all(runner.tasks.values().map((task) => task.stats().catch(() => undefined)));
  const pids = stats.flatMap((usage) => Object.keys(usage?.Pids ?? {}).map(Number));
  parts.push(await deletedFileUsage(pids, { devices: [device], seesHostFiles: true, signal, sinceMs }));
  for (const task of runner.tasks.values()) {
    // A daemon that fails must not exempt the allocation's other files.
    const footprint = await task.diskFootprint(device).catch(() => undefined);
    if (footprint) parts.push(...(await measureFootprint(footprint, { ...options, device })));
  }
  const first = runner.alloc.FirstAllocation;
  for (const footprint of (first && (await kept?.footprints(first, device).catch(() => []))) || [])
    parts.push(...(await measureFootprint(footprint, { ...options, device })));
  return usageOf(runner.id, sizeMb, parts);
}

/** Measures the kept containers of an instance whose allocations are gone from the node. Compose sets no size. */
export async function measureKept(
  id: string,
  allocDir: string,
  { signal, sinceMs, kept }: Measurement,
): Promise<AllocUsage> {
  const { dev: device } = await stat(allocDir);
  const options = {
    maxEntries: limitOf(defaultDisk.SizeMB, 'inodes') + maxExtraEntries,
    signal,
    sinceMs,
    device,
  };
  const footprints = (await kept?.footprints(id, device)) ?? [];
  const parts = await Promise.all(footprints.map((footprint) => measureFootprint(footprint, options)));
  return usageOf(id, defaultDisk.SizeMB, parts.flat());
}

function usageOf(id: string, sizeMb: number, parts: readonly TreeUsage[]): AllocUsage {
  const sum = (of: (part: TreeUsage) => number): number => parts.reduce((total, part) => total + of(part), 0);
  return {
    id,
    sizeMb,
    bytes: sum(({ bytes }) => bytes),
    inodes: sum(({ inodes }) => inodes),
    recent: { bytes: sum(({ recent }) => recent.bytes), inodes: sum(({ recent }) => recent.inodes) },
    complete: parts.every(({ complete }) => complete),
  };
}

async function measureFootprint(
  { pids, directories, devices, bytes }: DiskFootprint,
  options: MeasureOptions & {
    readonly device: number;
    readonly signal: AbortSignal;
    readonly sinceMs: number;
  },
): Promise<TreeUsage[]> {
  const trees = await Promise.all(
    directories.map((path) => new SafeDir(dirname(path)).diskUsage(basename(path), options).catch(() => [])),
  );
  return [
    ...trees.flat(),
    await deletedFileUsage(pids, { ...options, devices: [options.device, ...devices], seesHostFiles: false }),
    { bytes, inodes: 0, recent: { bytes, inodes: 0 }, complete: true },
  ];
}
