// SPDX-License-Identifier: MPL-2.0
// The snapshots that every server keeps of its state, without being asked.

import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { type Clock, diskReserves, fileSystemUsage, type Logger, writeFileAtomic } from '#base';
import { expiredSnapshots } from './schedule.ts';

/** How often a server saves a snapshot of its state, and how many it keeps. */
export interface LocalSnapshotOptions {
  readonly intervalMs: number;
  readonly retain: number;
}

/** What saving local snapshots needs. */
interface LocalSnapshotDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  /** Returns the state's index. */
  readonly index: () => number;
  /** Returns a snapshot archive, using a directory for temporary files. */
  readonly archive: (directory: string) => Promise<{ readonly body: Readable }>;
}

const prefix = 'state';
/** Maximum size in bytes of a server's own snapshots together. Beyond it the oldest are deleted, but never the newest. */
const maxLocalSnapshotBytes = 2 * 2 ** 30;
/** A snapshot is compressed, and is made from an uncompressed copy that is about this many times as large. */
const spoolFactor = 10;

/** Returns the snapshot files, given newest first, that exceed the size limit. */
function oversizedSnapshots<T extends { readonly size: number }>(files: readonly T[]): T[] {
  let total = 0;
  return files.filter(({ size }, at) => {
    total += size;
    return at > 0 && total > maxLocalSnapshotBytes;
  });
}

/** Saves a snapshot to `directory` at every interval in which the state has changed, until the signal aborts. */
export async function keepLocalSnapshots(
  directory: string,
  { intervalMs, retain }: LocalSnapshotOptions,
  deps: LocalSnapshotDependencies & { readonly signal: AbortSignal },
): Promise<void> {
  const { clock, log, signal } = deps;
  // A server that restarts more often than the interval must still get its snapshots.
  const newestMs = (await snapshotFiles(directory))[0]?.timeMs;
  const ageMs = newestMs === undefined ? intervalMs : Math.max(0, clock.nowMs() - newestMs);
  let savedIndex = -1;
  for (let waitMs = Math.max(intervalMs - ageMs, intervalMs / 12); ; waitMs = intervalMs) {
    await clock.sleep(waitMs, signal);
    const index = deps.index();
    if (index === savedIndex) continue;
    try {
      await save(directory, retain, deps);
      savedIndex = index;
    } catch (error) {
      log.warn('failed to save a snapshot of the state', { directory, error });
    }
  }
}

async function save(
  directory: string,
  retain: number,
  { clock, archive }: LocalSnapshotDependencies,
): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  // An agent that was killed may have left temporary files.
  for (const name of await readdir(directory))
    if (name.startsWith('snapshot-') || name.endsWith('.tmp'))
      await rm(join(directory, name), { recursive: true, force: true });
  const { size, available } = await fileSystemUsage(directory);
  const lastBytes = (await snapshotFiles(directory))[0]?.size ?? 0;
  if (available < diskReserves(size).snapshots + lastBytes * spoolFactor)
    throw new Error('the disk is nearly full');
  await writeFileAtomic(join(directory, `${prefix}-${clock.nowMs()}.snap`), (await archive(directory)).body);
  const files = await snapshotFiles(directory);
  const names = files.map(({ name }) => name);
  const old = [
    ...expiredSnapshots(names, { prefix, retain }),
    ...oversizedSnapshots(files).map(({ name }) => name),
  ];
  for (const name of old) await rm(join(directory, name), { force: true });
}

/** Lists the snapshots in a directory, newest first. */
async function snapshotFiles(directory: string): Promise<{ name: string; timeMs: number; size: number }[]> {
  const names = (await readdir(directory).catch(() => [])).filter((name) => /^state-\d+\.snap$/.test(name));
  const files = names.map(async (name) => ({
    name,
    timeMs: Number.parseInt(name.slice(prefix.length + 1), 10),
    size: (await stat(join(directory, name))).size,
  }));
  return (await Promise.all(files)).sort((a, b) => b.timeMs - a.timeMs);
}
