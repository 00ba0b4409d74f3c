// SPDX-License-Identifier: MPL-2.0
// Finds the files of a volume that may have changed since some moment, including through `mmap`.
//
// Only the first write to a clean mapped page sets a file's times, so equal times prove nothing. But a sync cleans every
// page: whatever is written after it has a ctime later than a moment that was noted before it.

import { stat, statfs } from 'node:fs/promises';
import type { Clock } from '#base';
import { onVolume, runCommand, syncFileSystem, type VolumeRun, volumeName } from './command.ts';

/** A moment from which the changes of a volume can be found. */
export interface ChangeMark {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** ext4, XFS and Btrfs. Others may never write-protect a page again, as tmpfs, or have another machine's clock. */
const trackedFileSystems = [0xef53, 0x58465342, 0x9123683e];
/** Milliseconds before a mark from which files count as changed. A write sets the times before it copies its data. */
const marginMs = 5_000;
/** Milliseconds by which the wall clock may be set before a mark is void. */
const clockStepMs = 1_000;
/** Bytes of freshly written files from which waiting out the margin is better than reading them twice. */
const freshBytes = 16 * 1024 * 1024;

/** Marks the present moment. Returns undefined if the volume's file system can't be relied on to show changes. */
export async function markChanges({ path, signal, clock }: VolumeRun): Promise<ChangeMark | undefined> {
  const hasWholeSeconds = (await stat(path, { bigint: true })).ctimeNs % 1_000_000_000n === 0n;
  if (hasWholeSeconds || !trackedFileSystems.includes((await statfs(path)).type)) return undefined;
  const mark = { wallMs: clock.nowMs(), monotonicMs: clock.monotonicMs() };
  await syncFileSystem({ path, signal, clock });
  return mark;
}

/** Marks the moment from which a volume's changes are found. After heavy writes, it waits so that they don't count. */
export async function markSettled(run: VolumeRun): Promise<ChangeMark | undefined> {
  const { clock, signal } = run;
  const mark = await markChanges(run);
  if (!mark) return undefined;

  let bytes = 0;
  const onLine = (size: string): void => {
    bytes += Number(size);
  };
  const argv = ['find', volumeName, '-type', 'f', ...changedTest(mark, clock), '-printf', '%s\\n'];
  await runCommand({ ...onVolume(run, 'read', argv), onLine }, clock);
  if (bytes < freshBytes) return mark;

  await clock.sleep(marginMs, signal);
  return await markChanges(run);
}

/** Returns the `find` expression for what may have changed since a mark. Without a valid one, that is everything. */
export function changedTest(mark: ChangeMark | undefined, clock: Clock): string[] {
  if (!mark) return ['-true'];
  const stepMs = clock.nowMs() - mark.wallMs - (clock.monotonicMs() - mark.monotonicMs);
  return Math.abs(stepMs) > clockStepMs
    ? ['-true']
    : ['-newerct', `@${((mark.wallMs - marginMs) / 1000).toFixed(3)}`];
}

/** Whether nothing in a volume has changed since a mark. */
export async function isUnchanged(run: VolumeRun, mark: ChangeMark): Promise<boolean> {
  let isFound = false;
  const onLine = (): void => {
    isFound = true;
  };
  const argv = ['find', volumeName, ...changedTest(mark, run.clock), '-print', '-quit'];
  const { exitCode } = await runCommand({ ...onVolume(run, 'read', argv), onLine }, run.clock);
  return exitCode === 0 && !isFound;
}

/**
 * Gives the files that changed since a mark a new ctime, and returns whether that worked. From then on, a file whose ctime
 * is still as it was read after the mark also has those contents. It sets the access time, since `chown` would clear
 * setuid bits and capabilities.
 */
export async function exposeChanges(run: VolumeRun, mark: ChangeMark): Promise<boolean> {
  const changed = ['-ignore_readdir_race', '-type', 'f', ...changedTest(mark, run.clock)];
  const argv = ['find', volumeName, ...changed, '-exec', 'touch', '-a', '-c', '-h', '{}', '+'];
  return (await runCommand(onVolume(run, 'write', argv), run.clock)).exitCode === 0;
}
