// SPDX-License-Identifier: MPL-2.0
// Saves snapshots to a directory at an interval, and keeps the newest.

import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '#base';
import { makeDirectory } from '#base';
import type { SnapshotInfo } from './snapshot-file.ts';

/** The directory, interval and retention of scheduled snapshots. */
interface SnapshotScheduleOptions {
  readonly directory: string;
  /** Files are named `<prefix>-<Unix milliseconds>.snap`. */
  readonly prefix: string;
  /** 0 saves a single snapshot. */
  readonly intervalMs: number;
  /** Number of snapshots to keep; 0 for all. */
  readonly retain: number;
  /** Number of consecutive failures after which it gives up. */
  readonly maxFailures: number;
}

/** The clock, output and save function for scheduled snapshots. */
interface SnapshotScheduleDependencies {
  readonly clock: Clock;
  readonly ui: { output(line: string): void; error(line: string): void };
  readonly signal: AbortSignal;
  readonly save: (path: string) => Promise<SnapshotInfo>;
}

/** Delay after a failure in milliseconds, unless the interval is shorter. */
const retryDelayMs = 60_000;

/** Saves snapshots at an interval until the signal aborts. @throws the last error when it gives up */
export async function saveOnSchedule(
  options: SnapshotScheduleOptions,
  with_: SnapshotScheduleDependencies,
): Promise<void> {
  const { clock, ui, signal } = with_;
  makeDirectory(options.directory, 0o700);
  let failures = 0;
  while (!signal.aborted) {
    const startMs = clock.monotonicMs();
    let delayMs = options.intervalMs;
    try {
      await saveOne(options, with_);
      failures = 0;
    } catch (error) {
      failures += 1;
      if (options.intervalMs === 0 || failures >= options.maxFailures) throw error;
      ui.error(`${clock.nowIso()} snapshot failed (${failures} in a row): ${(error as Error).message}`);
      delayMs = Math.min(retryDelayMs, options.intervalMs);
    }
    if (options.intervalMs === 0) return;
    await clock.sleep(Math.max(0, delayMs - (clock.monotonicMs() - startMs)), signal).catch(() => {});
  }
}

async function saveOne(
  options: SnapshotScheduleOptions,
  { clock, ui, save }: SnapshotScheduleDependencies,
): Promise<void> {
  const { directory, prefix, retain } = options;
  const name = `${prefix}-${clock.nowMs()}.snap`;
  const { size, index } = await save(join(directory, name));
  ui.output(`${clock.nowIso()} saved ${name}: ${size} bytes at index ${index}`);
  for (const old of expiredSnapshots(await readdir(directory), { prefix, retain })) {
    await rm(join(directory, old), { force: true });
    ui.output(`${clock.nowIso()} removed ${old}`);
  }
}

/** Returns the snapshot file names beyond the newest `retain`. Other files are never included. */
export function expiredSnapshots(
  names: readonly string[],
  { prefix, retain }: Pick<SnapshotScheduleOptions, 'prefix' | 'retain'>,
): string[] {
  if (retain === 0) return [];
  const timeOf = (name: string): number =>
    name.startsWith(`${prefix}-`)
      ? Number(/^(\d{10,16})\.snap$/.exec(name.slice(prefix.length + 1))?.[1])
      : Number.NaN;
  return names
    .filter((name) => !Number.isNaN(timeOf(name)))
    .toSorted((a, b) => timeOf(b) - timeOf(a))
    .slice(retain);
}
