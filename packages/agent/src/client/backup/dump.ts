// SPDX-License-Identifier: MPL-2.0
// Runs the dump and restore commands of a task's `backup` block inside that task.

import { zeroTime } from '@serai/api';
import { backupError, initializingExitCode, type ResticProgress, recipeCommands } from '#backup';
import { AppError, type Clock, unlessAborted } from '#base';
import type { ExecSession } from '#drivers';
import { taskEvents } from '../task/task-events.ts';
import { factsComment } from './dump-facts.ts';
import { askDatabase, type CommandRun, probeDatabase } from './recipe-scripts.ts';
import type { VolumeTask } from './volume-tasks.ts';

/** Number of characters that are kept of the end of a command's standard error. */
const keptErrorLength = 16_000;
/** Timeout in milliseconds for the task that loads a dump to start. After it, the restore fails. */
const dumpTaskTimeoutMs = 600_000;
/** For how many milliseconds a failing `restore_command` is repeated while its database seems to be starting. */
const loadRetryMs = 120_000;
/** Timeout in milliseconds for the init scripts of a recipe's database. After it, the restore fails. */
const initScriptsTimeoutMs = 7_200_000;
const retryPauseMs = 2_000;
/** The exit code of psql after a statement has failed. */
const scriptErrorCode = 3;
/** Milliseconds after its start during which a database may not accept a dump yet. */
const startUpMs = 20_000;
/** Default timeout in milliseconds for a recipe's dump to print more. After it, the backup fails. */
const dumpStallTimeoutMs = 900_000;
/** Shortest timeout in milliseconds for a restore command to read more or exit. It is long, since building an index is silent. */
const loadStallTimeoutMs = 7_200_000;
/** Timeout in milliseconds for a job's own dump or restore command to make progress, unless it has a `stall_timeout`. */
const ownCommandTimeoutMs = 86_400_000;

type CommandKey = 'dump_command' | 'restore_command';

const ofDump = { context: { command: 'dump_command', backupFault: 'dump-failed' } };

/** A task that may have dump commands, or a rehearsal's copy of it. */
export interface DumpTask extends Pick<VolumeTask, 'block' | 'isImplied'> {
  readonly task: Pick<
    VolumeTask['task'],
    'name' | 'state' | 'isRunning' | 'exec' | 'addEvent' | 'saveOutput'
  >;
}

/** Returns a function that waits for the next step of a command, and throws if that takes too long. */
function stallGuard(
  { task, block }: DumpTask,
  key: CommandKey,
  { clock, signal }: CommandRun,
): <T>(step: Promise<T>) => Promise<T> {
  const isDump = key === 'dump_command';
  // A job's own command may write a file first, and print it only at the end.
  const givenMs =
    (block?.StallTimeout ?? 0) / 1e6 || (block && recipeCommands(block) ? 0 : ownCommandTimeoutMs);
  const limitMs = isDump ? givenMs || dumpStallTimeoutMs : Math.max(givenMs, loadStallTimeoutMs);
  const message = `the ${key} of task ${task.name} ${isDump ? 'printed' : 'read'} nothing for ${limitMs / 1000} s, and was killed: check whether it waits for a lock, or raise the backup's stall_timeout`;
  return async (step) => {
    const late = Promise.withResolvers<never>();
    const timer = clock.after(limitMs, () =>
      late.reject(backupError(isDump ? 'dump-stalled' : 'load-stalled', message)),
    );
    try {
      return await unlessAborted(Promise.race([step, late.promise]), signal);
    } finally {
      timer.cancel();
    }
  };
}

/** Returns the running task whose `backup` block has the dump and restore commands. */
export const dumpingTask = <T extends DumpTask>(tasks: readonly T[]): T | undefined =>
  tasks.find(({ task, block }) => task.isRunning && block?.Mode === 'dump');

/** Calls `use` with a command's session and a function that throws unless the command succeeds. */
async function withSession<T>(
  { task, block }: DumpTask,
  {
    key,
    signal,
    args = [],
  }: { readonly key: CommandKey; readonly signal: AbortSignal; readonly args?: readonly string[] },
  use: (session: ExecSession, requireSuccess: () => Promise<void>) => Promise<T>,
): Promise<T> {
  // The job has its recipe's commands as they were when it was submitted, without later fixes.
  const commands = block && (recipeCommands(block) ?? block);
  const command = (key === 'dump_command' ? commands?.DumpCommand : commands?.RestoreCommand) ?? [];
  const session = await task.exec({ command: [...command, ...args], interpolates: true });

  let errors = '';
  session.stderr.on('data', (data: Buffer) => {
    errors = `${errors}${data.toString('utf8')}`.slice(-keptErrorLength);
  });
  const requireSuccess = async (): Promise<void> => {
    const { exitCode } = await session.wait();
    if (exitCode === 0) return;
    const where = await task.saveOutput(key, errors);
    if (key === 'dump_command')
      task.addEvent(taskEvents.hookMessage(`${key} exited with code ${exitCode}: ${where}`));
    throw new AppError(
      'unavailable',
      `the ${key} of task ${task.name} exited with code ${exitCode}: ${where}`,
      {
        context: {
          ...(key === 'dump_command' ? ofDump.context : { command: key }),
          recipeExitCode: commands !== block && exitCode,
        },
      },
    );
  };

  const kill = (): void => session.kill();
  signal.addEventListener('abort', kill, { once: true });
  try {
    return await use(session, requireSuccess);
  } finally {
    signal.removeEventListener('abort', kill);
    kill();
    // Unread output would keep the session's connection open.
    session.stdout.removeAllListeners('readable').resume();
  }
}

/** Calls `store` with the output of the tasks' dump command. The output ends only if the command succeeds. */
export async function withDump<T>(
  tasks: readonly DumpTask[],
  { signal, clock }: CommandRun,
  store: (dump: AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  const of = dumpingTask(tasks);
  if (!of) throw new AppError('unavailable', 'the task with the dump_command is not running', ofDump);
  const { name } = of.task;
  const guarded = stallGuard(of, 'dump_command', { signal, clock });
  return await withSession(of, { key: 'dump_command', signal }, async (session, requireSuccess) => {
    session.stdin.end();
    async function* output(): AsyncGenerator<Uint8Array> {
      let isEmpty = true;
      const chunks = session.stdout[Symbol.asyncIterator]();
      for (let next = await guarded(chunks.next()); !next.done; next = await guarded(chunks.next())) {
        isEmpty = false;
        yield next.value as Buffer;
      }
      await guarded(requireSuccess());
      if (isEmpty) throw new AppError('invalid', `the dump_command of task ${name} printed nothing`, ofDump);
    }
    return await store(output());
  });
}

/** Passes a database's dump to `store`, followed by facts, such as row counts, against which a test restore is checked. */
export async function withDumpAndFacts<T>(
  tasks: readonly DumpTask[],
  run: CommandRun,
  store: (dump: AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  const of = dumpingTask(tasks);
  // A dump without facts is better than none.
  const readFacts = async (): Promise<string> =>
    of ? await askDatabase(of, ['facts'], run).catch(() => '') : '';
  const before = await readFacts();
  run.signal.throwIfAborted();
  async function* withFacts(dump: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    yield* dump;
    if (before !== '') yield factsComment(before, await readFacts());
  }
  return await withDump(tasks, run, (dump) => store(withFacts(dump)));
}

/** Whether an error is that of a dump whose database may not have been ready for it yet. */
export function isEarlyDump(error: unknown, tasks: readonly DumpTask[], beganMs: number): boolean {
  if (AppError.from(error).context['command'] !== 'dump_command') return false;
  const found = dumpingTask(tasks);
  if (!found)
    return tasks.some(({ task, block }) => block?.Mode === 'dump' && task.state.StartedAt === zeroTime);
  const ageMs = beganMs - Date.parse(found.task.state.StartedAt);
  // If the task has restarted since, the dump may have crashed it.
  return ageMs >= 0 && ageMs < startUpMs;
}

/** What loading a dump needs. */
interface DumpLoad<Task = DumpTask> {
  readonly tasks: () => readonly Task[];
  /** Reads the dump from its beginning. */
  readonly read: () => AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Begins a step, and returns the function that reports its progress. */
  readonly step: (text: string) => ResticProgress;
  readonly sizeBytes: number;
  /** Whether the dump is another database's. */
  readonly isSeed?: boolean;
}

/**
 * Returns the arguments of a built-in restore script. `seed`: the dump is another database's. `exact`: also restore the
 * passwords, as a restore of files would, since the job did not ask for dumps (`isImplied`).
 */
function recipeOptions({ block, isImplied }: DumpTask, { isSeed }: DumpLoad): string[] {
  if (!block || !recipeCommands(block)) return [];
  if (isSeed) return ['seed'];
  return isImplied ? ['exact'] : [];
}

/**
 * Waits for the task with a `restore_command`, and passes a dump to that command. After a failure, the command gets empty
 * input: if it accepts that, its database is up, and the next attempt is the last.
 */
export async function loadDump(load: DumpLoad): Promise<void> {
  const { clock, signal, step } = load;
  const beganMs = clock.monotonicMs();
  let firstTryMs: number | undefined;
  for (let isUp = false; ; ) {
    const found = await untilTaskRuns(load);
    const probe = (): Promise<void> => loadInto(found, () => [], { signal, clock });
    firstTryMs ??= clock.monotonicMs();

    try {
      // A recipe accepts empty input only once its database is up.
      if (!isUp && found.block && recipeCommands(found.block)) await probe();
      const report = step('loading');
      const onProgress = (doneBytes: number): void => report(doneBytes, load.sizeBytes);
      const run = { signal, clock, onProgress, args: recipeOptions(found, load) };
      return await loadInto(found, load.read, run).catch((error: unknown) => {
        if (AppError.from(error).context['recipeExitCode'] !== scriptErrorCode) throw error;
        isUp = true;
        return loadInto(found, load.read, { ...run, args: [...run.args, 'fallback'] });
      });
    } catch (error) {
      signal.throwIfAborted();
      const { message, context } = AppError.from(error);
      if (context['command'] === undefined) throw error;
      const isInitializing =
        context['recipeExitCode'] === initializingExitCode &&
        clock.monotonicMs() - beganMs < initScriptsTimeoutMs;
      if (isInitializing) firstTryMs = undefined;
      else if (isUp || clock.monotonicMs() - firstTryMs > loadRetryMs) {
        found.task.addEvent(taskEvents.hookMessage(`The dump was not loaded: ${message}`));
        throw error;
      }
      step(isInitializing ? 'waiting for the init scripts' : 'waiting for the database');
    }

    await clock.sleep(retryPauseMs, signal);
    isUp = await probe().then(
      () => true,
      () => false,
    );
  }
}

/** Restarts a database that may have background workers, which end when a dump drops their database. */
export async function restartWorkers(load: DumpLoad<VolumeTask>): Promise<void> {
  const of = dumpingTask(load.tasks());
  if (!of || !(await probeDatabase(of, load)).includes('preloads')) return;
  const { StartedAt } = of.task.state;
  of.task.restart('Restarting for the background workers of the restored database');
  // Loading an empty dump waits until the restarted database is up.
  const tasks = (): DumpTask[] =>
    load.tasks().filter(({ task }) => task !== of.task || task.state.StartedAt !== StartedAt);
  await loadDump({ ...load, tasks, read: () => [], sizeBytes: 0 });
}

async function untilTaskRuns({ tasks, clock, signal, step }: DumpLoad): Promise<DumpTask> {
  const beganMs = clock.monotonicMs();
  for (;;) {
    signal.throwIfAborted();
    const found = dumpingTask(tasks());
    if (found) return found;
    if (clock.monotonicMs() - beganMs > dumpTaskTimeoutMs)
      throw new AppError(
        'timeout',
        'the task with the restore_command did not start: fix its job, and restore again',
      );
    step('waiting for its task to start');
    await clock.sleep(retryPauseMs / 10, signal);
  }
}

/** Runs a task's `restore_command` with the given input. @throws AppError if it fails or stalls */
async function loadInto(
  of: DumpTask,
  read: DumpLoad['read'],
  {
    signal,
    clock,
    onProgress,
    args = [],
  }: CommandRun & { readonly onProgress?: (doneBytes: number) => void; readonly args?: readonly string[] },
): Promise<void> {
  const guarded = stallGuard(of, 'restore_command', { signal, clock });
  await withSession(of, { key: 'restore_command', signal, args }, async (session, requireSuccess) => {
    session.stdout.resume();
    const exited = new AbortController();
    void session.wait().then(() => exited.abort());

    let bytes = 0;
    const write = async (chunk: Uint8Array): Promise<void> => {
      bytes += chunk.length;
      onProgress?.(bytes);
      // A command that has exited may never confirm a write.
      await new Promise<void>((resolve) => {
        const done = (): void => {
          exited.signal.removeEventListener('abort', done);
          resolve();
        };
        exited.signal.addEventListener('abort', done);
        if (exited.signal.aborted) done();
        else session.stdin.write(chunk, done);
      });
    };

    // After a failure, the command is killed without seeing the end of its input.
    for await (const chunk of read()) {
      if (exited.signal.aborted) break;
      await guarded(write(chunk));
    }
    session.stdin.end();
    await guarded(requireSuccess());
  });
}
