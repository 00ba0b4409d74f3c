// SPDX-License-Identifier: MPL-2.0
// Restores a backup into a scratch directory, and a dump into a copy of its task. Then it deletes both.

import { createReadStream, existsSync } from 'node:fs';
import { rm, stat } from 'node:fs/promises';
import { freemem } from 'node:os';
import { join } from 'node:path';
import { backupError, backupFaultOf, type Restic, type VolumeStore } from '#backup';
import { AppError, type Clock, fileSystemUsage, type Logger, writeFileAtomic } from '#base';
import { allocVolumeUses } from '#model';
import { hasAmpleSpace } from '../disk-pressure/eviction-plan.ts';
import type { TaskDrivers } from '../options.ts';
import type { ScratchProcess } from '../task-runner/task-process.ts';
import { type DumpTask, dumpingTask, loadDump, quotedOutput, withDump } from './dump.ts';
import { censusOf, compareDumps } from './dump-census.ts';
import { recipeProblems } from './recipe-problems.ts';
import { repositoryOf, type Session } from './session.ts';
import type { VolumeTask } from './volume-tasks.ts';

/** Maximum share of its file system's free space and of the node's available memory that a rehearsal takes. */
const usableShare = 0.5;
/** Interval in milliseconds at which the free space is checked. */
const watchMs = 250;

/** The faults that say nothing about the backup. */
const obstacles = ['not-rehearsed', 'disk-full', 'target-stalled', 'target-unreachable'];

interface RehearsalDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly drivers: TaskDrivers;
  readonly store: VolumeStore;
  readonly restic: Restic;
  readonly downloadDump: (session: Session, file: string) => Promise<void>;
}

/** The volume as production uses it. */
interface Original {
  readonly path: string;
  readonly tasks: () => readonly VolumeTask[];
}

const notRehearsed = (why: string): AppError => backupError('not-rehearsed', why);

/** Carries out this node's rehearsals, one at a time. */
export class Rehearsals {
  /** A file that exists while a task's copy may. */
  readonly #marker: string;
  readonly #deps: RehearsalDependencies;
  #latest: { readonly session: Session; readonly ended: Promise<unknown> } | undefined;

  constructor(marker: string, dependencies: RehearsalDependencies) {
    this.#marker = marker;
    this.#deps = dependencies;
  }

  /** Removes the copy of a task. If Docker is down, that is left to the next rehearsal or agent. */
  async removeCopy(): Promise<void> {
    if (!existsSync(this.#marker)) return;
    try {
      await this.#deps.drivers.get('docker').scratch?.remove();
      await rm(this.#marker);
    } catch (error) {
      this.#deps.log.warn('failed to remove the container of a rehearsal', { error });
    }
  }

  /** Resolves when the latest rehearsal has cleaned up. */
  async idle(): Promise<void> {
    await this.#latest?.ended;
  }

  /** Returns what was checked. The order of a former leader is canceled, since its stream can stay open for long. */
  async run(session: Session, original: Original): Promise<string[]> {
    this.#latest?.session.cancel(notRehearsed('a later rehearsal took over'));
    const work = this.idle().then(() =>
      this.#deps.store.withStaged((directory) => this.#restore(session, original, directory)),
    );
    this.#latest = { session, ended: work.catch(() => {}) };
    return await work;
  }

  async #restore(session: Session, original: Original, directory: string): Promise<string[]> {
    // The session's own signal would also keep the reason from being sent.
    const stopped = new AbortController();
    const signal = AbortSignal.any([session.signal, stopped.signal]);
    const { order, volume, step } = session;

    const checkSpace = await spaceGuard(directory);
    const timer = this.#deps.clock.every(
      watchMs,
      () => void checkSpace().catch((error: unknown) => stopped.abort(error)),
    );
    try {
      if (order.Mode === 'dump') return await this.#restoreDump({ ...session, signal }, original, directory);
      const what = { id: order.Backup, into: { volume: directory } };
      await this.#deps.restic.restore(repositoryOf(order, volume), what, {
        onProgress: step('downloading'),
        signal,
      });
      return ['all files were restored, but no task was started on them'];
    } catch (error) {
      signal.throwIfAborted();
      throw obstacles.includes(backupFaultOf(error) ?? '')
        ? error
        : backupError('not-restorable', AppError.from(error).message);
    } finally {
      timer.cancel();
      await this.removeCopy();
    }
  }

  async #restoreDump(session: Session, { path, tasks }: Original, directory: string): Promise<string[]> {
    const { clock } = this.#deps;
    const { signal, step } = session;
    const { misplaced, unsupported } = await recipeProblems([loaderOf(tasks())], { ...session, clock });
    const problem = misplaced ?? unsupported;
    if (problem) throw new AppError('invalid', problem);

    const file = join(directory, 'dump');
    await this.#deps.downloadDump(session, file);
    await session.send({ Signal: 'staged' });

    step('starting a copy of its task');
    const { task, block } = loaderOf(tasks());
    await this.removeCopy();
    await writeFileAtomic(this.#marker, '', { directoryMode: 0o700 });
    const scratch = await task
      .startScratch({ directory, volume: path, memoryLimitBytes: Math.floor(freemem() * usableShare) })
      .catch((error: unknown) => {
        throw notRehearsed(task.redact(AppError.from(error).message));
      });
    const { name, state } = task;
    const copy: DumpTask = {
      block,
      isCopy: true,
      task: {
        name,
        state,
        isRunning: true,
        exec: scratch.exec,
        addEvent: () => {},
        redact: (text) => task.redact(text),
      },
    };

    try {
      const read = (): AsyncIterable<Uint8Array> => createReadStream(file, { signal });
      await loadDump({ tasks: () => [copy], read, clock, signal, step, sizeBytes: (await stat(file)).size });

      step('checking the result');
      const { isComplete, text } = compareDumps(
        await censusOf(read()),
        await withDump([copy], { clock, signal }, censusOf),
      );
      if (!isComplete) throw new AppError('invalid', `the restore_command succeeded, but ${text}`);
      return [text, ...scratch.emptied.map((target) => `${target} was empty, since it is too large to copy`)];
    } catch (error) {
      await requireRunning(scratch, copy);
      throw error;
    }
  }
}

function loaderOf(tasks: readonly VolumeTask[]): VolumeTask {
  const found = dumpingTask(tasks);
  if (!found) throw notRehearsed('no task with a restore_command is running');
  const driver = allocVolumeUses(found.runner.alloc).find(({ task }) => task.Name === found.task.name)?.task
    .Driver;
  if (driver !== 'docker')
    throw notRehearsed(`a dump is rehearsed only with the docker driver, not with ${driver}`);
  return found;
}

/** Returns a function that throws once a rehearsal has used up its share of the free space, or evictions come near. */
async function spaceGuard(directory: string): Promise<() => Promise<void>> {
  const keptBytes = (await fileSystemUsage(directory)).available * (1 - usableShare);
  const check = async (): Promise<void> => {
    const disk = await fileSystemUsage(directory);
    if (disk.available < keptBytes || !hasAmpleSpace(disk))
      throw notRehearsed("the node's host_volumes_dir has too little free space");
  };
  await check();
  return check;
}

async function requireRunning(scratch: ScratchProcess, { task }: DumpTask): Promise<void> {
  const { isRunning, isOutOfMemory, exitCode, output } = await scratch.status();
  if (isOutOfMemory)
    throw new AppError(
      'limit',
      `the copy of task ${task.name} ran out of memory: it gets the task's limit, and at most half of what the node has available`,
    );
  if (!isRunning)
    throw new AppError(
      'unavailable',
      `task ${task.name} exited with code ${exitCode} on an empty volume without a network: ${quotedOutput(task, output)}`,
    );
}
