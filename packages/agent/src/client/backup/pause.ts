// SPDX-License-Identifier: MPL-2.0
// Keeps the writers of some volumes from changing them while they are read: frozen or stopped, for a bounded time.

import { type OrderedVolume, zeroTime } from '@serai/api';
import { backupError, type Freezer } from '#backup';
import { AppError, type Clock, type Timer } from '#base';
import { isServerTerminal } from '#model';
import { taskEvents } from '../task/task-events.ts';
import type { VolumeGate } from '../volumes/volume-gate.ts';
import { type BackedUpAlloc, tasksUsing, type VolumeTask } from './volume-tasks.ts';

/** The parts of a client that pausing tasks needs. */
export interface PauseDependencies {
  readonly clock: Clock;
  readonly gate: VolumeGate;
  readonly freezer: Pick<Freezer, 'whileFrozen'>;
  readonly runners: () => readonly BackedUpAlloc[];
}

/** Which writers to pause, how, and for how long at most. */
interface Pause {
  readonly volumes: readonly OrderedVolume[];
  /** `stop`, or else they are frozen. */
  readonly mode: string;
  readonly limitMs: number;
  readonly signal: AbortSignal;
}

/** Interval in milliseconds at which the paused tasks are checked. */
const pollMs = 100;
/** Milliseconds for which a backup waits for tasks that the agent is still recovering. */
const recoveryWaitMs = 60_000;
/** Milliseconds that recovered tasks then get to start up, since a database accepts no dump at first. */
const startUpMs = 10_000;

/** Returns the tasks that may write to some volumes, whether they run or not. */
export const writersOf = (
  { runners }: Pick<PauseDependencies, 'runners'>,
  volumes: Pause['volumes'],
): VolumeTask[] => tasksUsing(runners(), volumes).filter(({ writes }) => writes);

const startKey = ({ runner, task }: VolumeTask): string =>
  `${runner.id}/${task.name}/${task.state.StartedAt}`;
const hasStarted = ({ task }: VolumeTask): boolean => task.isRunning || task.state.StartedAt !== zeroTime;
const isUnattached = ({ task }: VolumeTask): boolean => task.state.State === 'running' && !task.isRunning;

/** Waits for the writers that the agent has yet to find or start again, as after a reboot. */
export async function awaitRecovery(
  { volumes, signal }: Pick<Pause, 'volumes' | 'signal'>,
  deps: Pick<PauseDependencies, 'clock' | 'runners'>,
): Promise<void> {
  const { clock } = deps;
  const awaited = writersOf(deps, volumes).filter(isUnattached);
  if (awaited.length === 0) return;
  const untilMs = clock.monotonicMs() + recoveryWaitMs;
  const isDown = ({ task }: VolumeTask): boolean => !task.isRunning && task.state.State !== 'dead';
  while (awaited.some(isDown) && clock.monotonicMs() < untilMs) await clock.sleep(pollMs, signal);
  if (awaited.some(({ task }) => task.isRunning)) await clock.sleep(startUpMs, signal);
}

/**
 * Runs `read` while no task writes to the volumes, and returns for how many milliseconds tasks were kept waiting.
 * @throws AppError if that lasts too long, or if a task may have written meanwhile
 */
export async function whilePaused(
  { volumes, mode, limitMs, signal: canceled }: Pause,
  deps: PauseDependencies,
  read: (signal: AbortSignal) => Promise<void>,
): Promise<number> {
  const { clock } = deps;
  const failed = new AbortController();
  const signal = AbortSignal.any([canceled, failed.signal]);

  const timers: Timer[] = [];
  let beganMs: number | undefined;
  // The limit applies from the moment that a task is affected, so a volume without one can take any time.
  const begin = (): void => {
    if (beganMs !== undefined) return;
    beganMs = clock.monotonicMs();
    timers.push(clock.after(limitMs, () => failed.abort(tooLong(limitMs))));
  };
  using closed = deps.gate.close(volumes, begin);
  signal.addEventListener('abort', () => closed[Symbol.dispose](), { once: true });

  const writers = writersOf(deps, volumes);
  const running = writers.filter(({ task }) => task.isRunning);
  const changed = ({ task }: VolumeTask, what: string): AppError => {
    const message = `task ${task.name} ${what}, so the backup could be inconsistent: try again`;
    // A repeated backup must not pause a writer a second time.
    return running.length === 0 ? backupError('writer-starting', message) : new AppError('conflict', message);
  };
  const unattached = writers.find(isUnattached);
  if (unattached) throw changed(unattached, 'has no known process right now');

  const starts = new Set(writers.filter(hasStarted).map(startKey));
  const check = (): void => {
    const started = writersOf(deps, volumes).find((each) => hasStarted(each) && !starts.has(startKey(each)));
    if (started) failed.abort(changed(started, 'started'));
    // A frozen task can't handle its kill signal.
    const stopping = running.find(({ runner, task }) => task.isFrozen && isServerTerminal(runner.alloc));
    if (stopping) failed.abort(changed(stopping, 'had to stop'));
  };
  const readChecked = async (): Promise<void> => {
    await read(signal);
    check();
    signal.throwIfAborted();
  };

  try {
    timers.push(clock.every(pollMs, check));
    if (running.length > 0) begin();
    if (mode === 'stop') await whileStopped(running, { clock, signal }, readChecked);
    else await whileFrozen(running, { ...deps, limitMs, signal }, readChecked);
    return beganMs === undefined ? 0 : clock.monotonicMs() - beganMs;
  } catch (error) {
    throw signal.aborted ? signal.reason : error;
  } finally {
    for (const timer of timers) timer.cancel();
  }
}

/** Runs `read` once the tasks have stopped. They restart, but the closed volume gate delays their next start. */
async function whileStopped(
  running: readonly VolumeTask[],
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  read: () => Promise<void>,
): Promise<void> {
  for (const { task } of running) task.restart('Stopping for a backup of its volume');
  while (running.some(({ task }) => task.isRunning)) await clock.sleep(pollMs, signal);
  await read();
}

async function whileFrozen(
  running: readonly VolumeTask[],
  { freezer, limitMs, signal }: Pick<PauseDependencies, 'freezer'> & Pick<Pause, 'limitMs' | 'signal'>,
  read: () => Promise<void>,
): Promise<void> {
  const files: string[] = [];
  for (const { task } of running) {
    const file = await task.freezer();
    if (file === undefined)
      throw new AppError(
        'unsupported',
        `task ${task.name} has no cgroup that can be frozen: give it backup { mode = "stop" }, or a dump command`,
      );
    files.push(file);
  }

  for (const { task } of running) task.isFrozen = true;
  try {
    await freezer.whileFrozen(files, { limitMs, signal }, read);
  } finally {
    for (const { task } of running) {
      task.isFrozen = false;
      // Only this is worth one of the few events that a task keeps.
      if (signal.aborted)
        task.addEvent(taskEvents.hookMessage('Was frozen for a backup that did not finish'));
    }
  }
}

const tooLong = (limitMs: number): AppError =>
  backupError(
    'pause-too-long',
    `the volume could not be read within the ${limitMs / 1000} s for which its tasks may pause: set a recipe or a dump_command, which pause nothing, or raise max_pause, in the task's backup block or the Compose volume's x-serai-backup`,
  );
