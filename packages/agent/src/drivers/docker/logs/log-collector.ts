// SPDX-License-Identifier: MPL-2.0
// Copies a container's output from the daemon, which keeps it while no agent runs, to the task's log files. The
// position is saved every second. After an agent crash, output already written past that position is skipped, so
// nothing is duplicated.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { decode, int, str, struct } from '@serai/api';
import { AppError, type Clock, type Logger, RateLimiter, writeFileAtomic } from '#base';
import type { TaskStart } from '../../contract.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import { FrameReader, type OutputFrame } from '../engine/frames.ts';
import { ContainerInspect } from '../engine/objects.ts';
import { splitTimestamp } from './log-time.ts';
import { OutputBatch } from './output-batch.ts';
import { type ReadPosition, ReadPositionTracker, startPosition } from './read-position.ts';
import { RepeatFilter, type StreamTimes } from './repeat-filter.ts';
import { type LogPosition, RotatedLog } from './rotated-log.ts';
import { TerminalLines } from './terminal-lines.ts';

/** Interval in milliseconds between checkpoints of the read position. */
const checkpointIntervalMs = 1_000;
/** Between two attempts to reach a daemon that went away, in milliseconds. */
const reconnectMs = 500;
/**
 * Maximum number of failed attempts to copy the remaining output of a container that has exited. After that, the output
 * is dropped and the exit is reported.
 */
const maxFinalLogAttempts = 10;
/**
 * Maximum number of lines per second that are copied from one container over time, since the copying runs outside its
 * CPU limit. Beyond it, copying pauses, and Docker may discard lines meanwhile.
 */
const maxContainerLogRate = 20_000;
/** Maximum number of lines that are copied from one container before the limit of their rate applies. */
const maxContainerLogBurst = 1_000_000;
/** Number of lines that are counted against the rate at a time, so that a pause lasts up to two seconds. */
const pacedLines = 2 * maxContainerLogRate;
const megabyte = 1024 * 1024;

const discardedNotice = Buffer.from(
  `[serai] Lines are missing here: the container wrote more than ${maxContainerLogRate} lines per second.\n`,
);

/** The read position, and the matching positions in the log files. */
interface Progress {
  readonly reading: ReadPosition;
  readonly stdout: LogPosition;
  readonly stderr: LogPosition;
}

type Checkpoint = Progress & { readonly containerId: string };

const StoredLogPosition = struct('position', { index: int, sizeBytes: int });
const StoredCheckpoint = struct('checkpoint', {
  containerId: str,
  reading: struct('reading', { since: str, seen: int, last: str }),
  stdout: StoredLogPosition,
  stderr: StoredLogPosition,
});

/** The Docker container whose logs are collected, and the task they belong to. */
export interface LogSource {
  readonly containerId: string;
  readonly tty: boolean;
  /** For an adopted or kept container: the time up to which its output is already in log files, in Unix seconds. */
  readonly outputSince?: string | undefined;
  readonly task: Pick<TaskStart, 'taskName' | 'paths' | 'logs'>;
}

function processExists(pid: number): boolean {
  try {
    return pid > 0 && process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/** Copies a container's output to the task's log files, and resumes after an agent restart. */
export class LogCollector {
  readonly #source: LogSource;
  readonly #engine: EngineClient;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #files: Readonly<Record<OutputFrame['kind'], RotatedLog>>;
  /** Bytes of upcoming frames that are already in the files. */
  readonly #written = { stdout: 0, stderr: 0 };
  readonly #stop = new AbortController();
  #tracker = new ReadPositionTracker(startPosition);
  #done: Progress | undefined;
  /** The latest timestamps as of `#done`. */
  #doneTimes: StreamTimes = { stdout: '', stderr: '' };
  #repeats = new RepeatFilter(this.#doneTimes);
  #checkpointing: Promise<void> | undefined;
  /** Triggers the pending checkpoint immediately. */
  #checkpointNow: () => void = () => {};
  /** Ends the wait before the next read. */
  #endPause: () => void = () => {};
  /** Resolved when reading has started, or never will. */
  readonly #begun = Promise.withResolvers<void>();
  #opening: Promise<void> | undefined;
  #running: Promise<void> | undefined;
  /** Resolved when the container has exited. */
  readonly #last = Promise.withResolvers<void>();
  #isLast = false;
  /** Aborted when the container has exited. */
  readonly #exited = new AbortController();
  /** Why output was lost, if any was. */
  #failure: string | undefined;
  readonly #rate: RateLimiter;
  /** Number of lines that were copied, but not counted against the rate yet. */
  #uncounted = 0;
  /** Set from a pause for the rate until the first new line after it. */
  #wasPaced = false;

  constructor(
    source: LogSource,
    deps: { readonly engine: EngineClient; readonly clock: Clock; readonly log: Logger },
  ) {
    this.#source = source;
    this.#tracker = new ReadPositionTracker({ ...startPosition, since: source.outputSince ?? '' });
    this.#engine = deps.engine;
    this.#clock = deps.clock;
    this.#log = deps.log;
    this.#rate = new RateLimiter(maxContainerLogRate, { clock: deps.clock, burst: maxContainerLogBurst });
    const { taskName, paths, logs } = source.task;
    const file = (type: OutputFrame['kind']): RotatedLog =>
      new RotatedLog({
        logDir: paths.logDir,
        stateDir: paths.stateDir,
        task: taskName,
        type,
        maxFiles: logs.MaxFiles,
        maxFileBytes: logs.MaxFileSizeMB * megabyte,
      });
    this.#files = { stdout: file('stdout'), stderr: file('stderr') };
  }

  /** Opens the log files and loads the last checkpoint. */
  async prepare(): Promise<void> {
    this.#opening = this.#open();
    await this.#opening;
  }

  async #open(): Promise<void> {
    for (const file of Object.values(this.#files)) await file.open();
    const checkpoint = await this.#readCheckpoint();
    this.#done = checkpoint ?? this.#progress;
    if (!checkpoint) await this.#writeCheckpoint();
  }

  /** Continues for a container that is already running. A failure loses its output, but not the container. */
  async resume(): Promise<void> {
    try {
      await this.prepare();
      this.start();
    } catch (error) {
      this.#fail(error);
      this.#begun.resolve();
    }
  }

  /** Starts copying. Call it once the container runs. */
  start(): void {
    this.#running ??= this.#run().catch((error: unknown) => {
      if (!this.#stop.signal.aborted) this.#fail(error);
    });
    this.#begun.resolve();
  }

  /** Copies the remaining output of a container that has exited. Never rejects; returns why output was lost, if any was. */
  async finish(): Promise<string | undefined> {
    this.#isLast = true;
    this.#last.resolve();
    this.#exited.abort();
    // A short-lived container may exit before its start request returns.
    await this.#begun.promise;
    await this.#running;
    await this.#close();
    return this.#failure;
  }

  /** Stops copying and saves the position. The remaining output stays with the daemon. */
  async abandon(): Promise<void> {
    this.#stop.abort();
    this.#endPause();
    this.#begun.resolve();
    await this.#running;
    await this.#close();
  }

  async #close(): Promise<void> {
    // A container can fail to start while its files are being opened. The caller of `prepare` handles the error.
    await this.#opening?.catch(() => {});
    this.#checkpointNow();
    await this.#checkpointing;
    for (const file of Object.values(this.#files))
      await file.close().catch((error: unknown) => this.#fail(error));
  }

  #fail(error: unknown): void {
    this.#failure ??= AppError.from(error).message;
    this.#log.error('lost output of a container', { error });
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    let finalAttempts = 0;
    while (!signal.aborted) {
      try {
        // A stream that was open when the container exited may miss the last frames, so a new one is read afterwards.
        const isLast = this.#isLast;
        await this.#read();
        if (isLast) return;
        // Either the container has exited, which is reported shortly, or the daemon only closed the stream. Read again in
        // both cases.
        await Promise.race([this.#last.promise, this.#pause(Math.max(reconnectMs, this.#rateWaitMs()))]);
      } catch (error) {
        signal.throwIfAborted();
        if (hasErrorCode(error, 'unsupported')) return await this.#sayUnreadable();
        if (hasErrorCode(error, 'not-found')) return;
        // The daemon went away, the disk is full, or the task has replaced the log directory.
        if (this.#isLast && ++finalAttempts >= maxFinalLogAttempts) throw error;
        this.#log.debug('output of a container was interrupted', { reason: AppError.from(error).message });
        await this.#pause(reconnectMs);
      }
    }
  }

  /** Writes a notice to the log files, where users look for the output. */
  async #sayUnreadable(): Promise<void> {
    const line = Buffer.from(
      'The output of this task is not here: its logging driver sends it elsewhere, and Docker cannot read it back.\n',
    );
    const times = [{ offset: 0, timeUs: Math.floor(this.#clock.nowMs()) * 1_000 }];
    for (const file of Object.values(this.#files))
      if (file.position.sizeBytes === 0) await file.write(line, times);
  }

  async #read(): Promise<void> {
    const { containerId, tty } = this.#source;
    const { reading: position, ...done } = this.#done ?? this.#progress;
    // Resume from the checkpoint, and skip what was written to the files after it.
    this.#tracker = new ReadPositionTracker(position);
    this.#repeats = new RepeatFilter(this.#doneTimes);
    for (const kind of ['stdout', 'stderr'] as const)
      this.#written[kind] = await this.#files[kind].bytesSince(done[kind]);
    // From 250 ms after a container's exit, Podman drops random lines from a followed stream that is still behind.
    // So only what arrives while the process exists is used, and the rest is read without following.
    const { isPodman } = await this.#engine.info();
    const pid = isPodman && !this.#isLast ? await this.#pid() : 0;
    const follow = !isPodman || processExists(pid) ? 1 : 0;
    const cut = isPodman && follow ? this.#exited.signal : undefined;
    const reader = tty ? new TerminalLines() : new FrameReader();
    try {
      const stream = await this.#engine.open('GET', `/containers/${containerId}/logs`, {
        what: 'reading the output of the container',
        query: { follow, stdout: 1, stderr: 1, timestamps: 1, since: position.since || undefined },
        signal: cut ? AbortSignal.any([this.#stop.signal, cut]) : this.#stop.signal,
        isBackground: true,
      });
      for await (const chunk of stream) {
        if (cut && (cut.aborted || !processExists(pid))) return;
        await this.#take(reader.push(chunk as Buffer));
        // Closing the stream also stops Docker's share of the work. The last lines of a container are always copied.
        if (this.#isLast || this.#rateWaitMs() === 0) continue;
        this.#wasPaced = true;
        return;
      }
    } catch (error) {
      if (cut?.aborted) return;
      throw error;
    }
    await this.#take(reader.end());
  }

  /** Counts the copied lines against the rate, and returns how long to wait if they exceed it. */
  #rateWaitMs(): number {
    if (this.#uncounted < pacedLines) return 0;
    const waitMs = this.#rate.take('', this.#uncounted);
    if (waitMs === 0) this.#uncounted = 0;
    return waitMs;
  }

  /** Returns the ID of the container's process, or 0 if it has none. */
  async #pid(): Promise<number> {
    const { State } = await this.#engine.read(
      ContainerInspect,
      'GET',
      `/containers/${this.#source.containerId}/json`,
      {
        what: 'inspecting the task container',
      },
    );
    return State.Pid;
  }

  async #take(frames: readonly OutputFrame[]): Promise<void> {
    const batch = new OutputBatch();
    const nowMs = this.#clock.nowMs();
    for (const { kind, data } of frames) {
      const line = splitTimestamp(data);
      if (!line || !this.#tracker.take(line.time)) continue;
      this.#uncounted += 1;
      if (this.#wasPaced && this.#tracker.hasGap) batch.add('stderr', line.time, discardedNotice);
      this.#wasPaced = false;
      if (this.#repeats.isRepeat(kind, line.time, nowMs)) {
        this.#failure ??=
          'it was written faster than Docker could serve it; raise max-size in its logging block';
        continue;
      }
      const known = Math.min(this.#written[kind], line.text.length);
      this.#written[kind] -= known;
      if (known < line.text.length) batch.add(kind, line.time, line.text.subarray(known));
    }
    for (const kind of ['stdout', 'stderr'] as const) {
      const { data, times } = batch.of(kind);
      if (data.length > 0) await this.#files[kind].write(data, times);
    }
    if (this.#written.stdout > 0 || this.#written.stderr > 0) return;
    this.#done = this.#progress;
    this.#doneTimes = this.#repeats.times;
    this.#scheduleCheckpoint();
  }

  get #progress(): Progress {
    const { stdout, stderr } = this.#files;
    return { reading: this.#tracker.position, stdout: stdout.position, stderr: stderr.position };
  }

  #scheduleCheckpoint(): void {
    this.#checkpointing ??= this.#checkpoint().catch((error: unknown) => {
      this.#log.warn('failed to save the read position in the output of a container', { error });
    });
  }

  async #checkpoint(): Promise<void> {
    const due = Promise.withResolvers<void>();
    const timer = this.#clock.after(checkpointIntervalMs, due.resolve, { unref: true });
    this.#checkpointNow = due.resolve;
    await due.promise;
    timer.cancel();
    this.#checkpointing = undefined;
    await this.#writeCheckpoint();
  }

  async #writeCheckpoint(): Promise<void> {
    const checkpoint: Checkpoint = {
      ...(this.#done ?? this.#progress),
      containerId: this.#source.containerId,
    };
    // The log files that this position refers to are not synced either.
    await writeFileAtomic(this.#checkpointPath, JSON.stringify(checkpoint), { durable: false });
  }

  async #readCheckpoint(): Promise<Checkpoint | undefined> {
    try {
      const checkpoint = decode(StoredCheckpoint, JSON.parse(await readFile(this.#checkpointPath, 'utf8')));
      return checkpoint.containerId === this.#source.containerId ? checkpoint : undefined;
    } catch {
      return undefined;
    }
  }

  get #checkpointPath(): string {
    return join(this.#source.task.paths.stateDir, 'output');
  }

  async #pause(ms: number): Promise<void> {
    if (this.#stop.signal.aborted) return;
    const paused = Promise.withResolvers<void>();
    this.#endPause = paused.resolve;
    this.#clock.after(ms, paused.resolve, { unref: true });
    await paused.promise;
  }
}
