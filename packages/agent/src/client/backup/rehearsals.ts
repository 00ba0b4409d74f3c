// SPDX-License-Identifier: MPL-2.0
// Restores a backup into a scratch directory, and a dump into a copy of its task. Then it deletes both.

import { createReadStream, existsSync } from 'node:fs';
import { rm, stat, writeFile } from 'node:fs/promises';
import { freemem } from 'node:os';
import { join } from 'node:path';
import { backupError, backupFaultOf, type Restic, type VolumeStore } from '#backup';
import { AppError, type Clock, fileSystemUsage, type Logger, writeFileAtomic } from '#base';
import { allocVolumeUses } from '#model';
import { diskLevel } from '#runtime';
import { hasAmpleSpace } from '../disk-pressure/eviction-plan.ts';
import type { TaskDrivers } from '../options.ts';
import type { ScratchProcess } from '../task-runner/task-process.ts';
import { readSettings } from './database.ts';
import { downloadDump, downloadFiles } from './download.ts';
import { type DumpTask, dumpingTask, loadDump, withDumpAndFacts } from './dump.ts';
import { watchSpace } from './free-space.ts';
import { recipeProblems } from './recipe-problems.ts';
import { checkLoaded } from './rehearsal-checks.ts';
import type { Session } from './session.ts';
import type { VolumeTask } from './volume-tasks.ts';

/** Maximum share of its file system's free space and of the node's available memory that a rehearsal takes. */
const usableShare = 0.5;

/** The exit codes of a container that was stopped from outside, as by a restart of Docker. */
const stoppedCodes = [0, 137, 143, 255];
/** The faults that say nothing about the backup. */
const obstacles = ['not-rehearsed', 'disk-full', 'target-denied', 'target-stalled', 'target-unreachable'];

interface RehearsalDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly drivers: TaskDrivers;
  readonly store: VolumeStore;
  readonly restic: Restic;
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
  async removeScratchContainer(): Promise<void> {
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

  /** Rehearses a restore, and returns what was checked. It cancels an earlier one, which may be a former leader's. */
  async run(session: Session, original: Original): Promise<string[]> {
    this.#latest?.session.cancel(notRehearsed('a later rehearsal took over'));
    const work = this.idle().then(() =>
      this.#deps.store.withStaged((directory) => this.#restore(session, original, directory)),
    );
    this.#latest = { session, ended: work.catch(() => {}) };
    return await work;
  }

  async #restore(session: Session, original: Original, directory: string): Promise<string[]> {
    const { order, signal } = session;

    const checkSpace = await spaceGuard(directory, signal);
    // A dump is on the disk beside the database that it becomes.
    await checkSpace((order.Bytes ?? 0) * (order.Mode === 'dump' ? 2 : 1));
    try {
      using _watch = watchSpace(session, this.#deps.clock, () => checkSpace(0));
      if (order.Mode === 'dump') return await this.#restoreDump(session, original, directory);
      await downloadFiles(this.#deps.restic, session, directory);
      return ['all files were restored, but no task was started on them'];
    } catch (error) {
      signal.throwIfAborted();
      throw obstacles.includes(backupFaultOf(error) ?? '')
        ? error
        : backupError('not-restorable', AppError.from(error).message);
    } finally {
      await this.removeScratchContainer();
    }
  }

  /** Loads a dump into a scratch copy of its task, and checks the result. Without a backup, it makes a new dump. */
  async #restoreDump(session: Session, { path, tasks }: Original, directory: string): Promise<string[]> {
    const { clock } = this.#deps;
    const { order, volume, signal, step } = session;
    const run = { volume, clock, signal };
    const source = requireDockerDumpTask(tasks());
    const { misplaced, unsupported } = await recipeProblems([source], run);
    if (misplaced) throw notRehearsed(misplaced);

    const file = join(directory, 'dump');
    const isTrial = order.Backup === '';
    const ofSource = isTrial ? await readSettings(source, source, run) : [];
    if (isTrial) {
      if (unsupported) throw backupError('not-restorable', unsupported);
      step('dumping');
      await withDumpAndFacts(tasks(), run, (dump) => writeFile(file, dump, { mode: 0o600 }));
    } else await downloadDump(this.#deps.restic, session, file);

    step('starting a copy of its task');
    const loader = requireDockerDumpTask(tasks());
    const { task, block, isImplied = false } = loader;
    await this.removeScratchContainer();
    await writeFileAtomic(this.#marker, '', { directoryMode: 0o700 });
    const guardSpace = (of: string): ReturnType<typeof spaceGuard> => spaceGuard(of, signal);
    const scratch = await task
      .startScratch({
        directory,
        volume: path,
        guardSpace,
        memoryLimitBytes: Math.floor(freemem() * usableShare),
      })
      .catch((error: unknown) => {
        throw notRehearsed(task.redact(AppError.from(error).message));
      });

    const { name, state } = task;
    const copy: DumpTask = {
      block,
      isImplied,
      task: {
        name,
        state,
        isRunning: true,
        exec: scratch.exec,
        addEvent: () => {},
        saveOutput: (_key, output) => task.saveOutput('rehearsal', output),
      },
    };

    try {
      const load = { ...run, tasks: () => [copy], step, sizeBytes: (await stat(file)).size };
      // An empty dump only waits for the init scripts.
      if (isImplied) await loadDump({ ...load, read: () => [] });
      const ofEmptyCopy = isImplied ? await readSettings(loader, copy, run) : [];
      await loadDump({ ...load, read: () => createReadStream(file, { signal }) });

      step('checking the result');
      return await checkLoaded({ ...run, original: loader, copy, file, isTrial, ofSource, ofEmptyCopy });
    } catch (error) {
      signal.throwIfAborted();
      throw await classifyFailure(error, scratch, loader);
    }
  }
}

/** Returns the running task with the dump and restore commands, which a rehearsal copies. It must run in Docker. */
function requireDockerDumpTask(tasks: readonly VolumeTask[]): VolumeTask {
  const found = dumpingTask(tasks);
  if (!found) throw notRehearsed('no task with a restore_command is running');
  const driver = allocVolumeUses(found.runner.alloc).find(({ task }) => task.Name === found.task.name)?.task
    .Driver;
  if (driver !== 'docker')
    throw notRehearsed(`a dump is rehearsed only with the docker driver, not with ${driver}`);
  return found;
}

/** Returns a function that throws if more bytes would exceed a rehearsal's share, raise an issue, or risk evictions. */
async function spaceGuard(directory: string, signal: AbortSignal): Promise<(bytes: number) => Promise<void>> {
  const before = await fileSystemUsage(directory);
  return async (bytes) => {
    signal.throwIfAborted();
    const now = await fileSystemUsage(directory);
    const disk = { ...now, free: now.free - bytes, available: now.available - bytes };
    const raisesIssue = disk.available < before.available && diskLevel(disk) !== diskLevel(before);
    if (raisesIssue || disk.available < before.available * (1 - usableShare) || !hasAmpleSpace(disk))
      throw notRehearsed("the node has too little free space for the backup and its task's other mounts");
  };
}

/** Returns the error of a failed load, and tells a backup that doesn't restore from an obstacle to the rehearsal. */
async function classifyFailure(
  error: unknown,
  scratch: ScratchProcess,
  { task }: VolumeTask,
): Promise<unknown> {
  const { message, context } = AppError.from(error);
  const copy = `the copy of task ${task.name}`;
  const status = await scratch.status().catch(() => undefined);
  if (status?.isOutOfMemory)
    return scratch.hasLessMemory
      ? notRehearsed(`${copy} needs more than half of the node's available memory`)
      : new AppError('limit', `${copy} exceeded the task's memory limit`);
  if (!status || (!status.isRunning && stoppedCodes.includes(status.exitCode)))
    return notRehearsed(`${copy} was stopped, or Docker does not respond`);
  if (status.isRunning && !context['command']) return backupFaultOf(error) ? error : notRehearsed(message);

  if (status.isRunning) return new AppError('invalid', `in a copy, ${message}`);
  const where = await task.saveOutput('rehearsal', status.output);
  return new AppError(
    'invalid',
    `${copy} exited with code ${status.exitCode} on an empty volume without a network: ${where}`,
  );
}
