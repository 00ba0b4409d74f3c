// SPDX-License-Identifier: MPL-2.0
// Snapshots again and again into a directory, of which the newest are kept.

import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '#base';
import { makeDirectory } from '#base';
import type { ArchiveFacts } from './snapshot-file.ts';

export interface ScheduleOptions {
  readonly directory: string;
  /** names are `<prefix>-<Unix milliseconds>.snap` */
  readonly prefix: string;
  /** 0: one snapshot, and that is all */
  readonly intervalMs: number;
  /** 0: all */
  readonly retain: number;
  /** failures in a row after which it gives up */
  readonly maxFailures: number;
}

export interface ScheduleDependencies {
  readonly clock: Clock;
  readonly ui: { output(line: string): void; error(line: string): void };
  readonly signal: AbortSignal;
  readonly save: (path: string) => Promise<ArchiveFacts>;
}

/** Pause after a failure, in milliseconds; shorter where snapshots are taken more often. */
const retryPauseMs = 60_000;

/** Resolves when the signal fires, or after the one snapshot. @throws the last error when it gives up. */
export async function saveOnSchedule(options: ScheduleOptions, with_: ScheduleDependencies): Promise<void> {
  const { clock, ui, signal } = with_;
  makeDirectory(options.directory, 0o700);
  let failures = 0;
  while (!signal.aborted) {
    const startMs = clock.monotonicMs();
    let pauseMs = options.intervalMs;
    try {
      await saveOne(options, with_);
      failures = 0;
    } catch (error) {
      failures += 1;
      if (options.intervalMs === 0 || failures >= options.maxFailures) throw error;
      ui.error(`${clock.nowIso()} snapshot failed (${failures} in a row): ${(error as Error).message}`);
      pauseMs = Math.min(retryPauseMs, options.intervalMs);
    }
    if (options.intervalMs === 0) return;
    await clock.sleep(Math.max(0, pauseMs - (clock.monotonicMs() - startMs)), signal).catch(() => {});
  }
}

async function saveOne(options: ScheduleOptions, { clock, ui, save }: ScheduleDependencies): Promise<void> {
  const { directory, prefix, retain } = options;
  const name = `${prefix}-${clock.nowMs()}.snap`;
  const { size, index } = await save(join(directory, name));
  ui.output(`${clock.nowIso()} saved ${name}: ${size} bytes at index ${index}`);
  for (const old of expired(await readdir(directory), { prefix, retain })) {
    await rm(join(directory, old), { force: true });
    ui.output(`${clock.nowIso()} removed ${old}`);
  }
}

/** Names of snapshots beyond the newest `retain`; files of others are never among them. */
export function expired(
  names: readonly string[],
  { prefix, retain }: Pick<ScheduleOptions, 'prefix' | 'retain'>,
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
