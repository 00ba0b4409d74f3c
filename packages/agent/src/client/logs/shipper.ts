// SPDX-License-Identifier: MPL-2.0
// Ships task logs to one receiver. The log files are the buffer: tasks never wait for the receiver, and what is rotated
// away or garbage collected before it was sent is counted as dropped.

import { readFile } from 'node:fs/promises';
import { decode, int, list, str, struct } from '@serai/api';
import {
  AppError,
  type Clock,
  type Conditions,
  type Logger,
  type Metrics,
  OutboundError,
  outboundRetryMs,
  writeFileAtomic,
} from '#base';
import { LineTimes } from './line-times.ts';
import { nextShippedLines, type ShippingCursor, type UnshippedChunk } from './shipped-batch.ts';
import type { ShippedLines } from './sink-formats.ts';
import { SinkHealth } from './sink-health.ts';
import type { LogSink } from './sinks.ts';
import {
  type AllocLogs,
  type LoggedAlloc,
  type LogStream,
  listLogStreams,
  readLogRange,
  type StreamFile,
} from './stream-files.ts';

/** Interval in milliseconds at which log files are checked for output to ship. */
const pollMs = 1_000;
/** Maximum number of bytes of one log stream in one batch for a log sink. Longer lines are split. */
const maxShippedChunkBytes = 64 * 1024;
/** Number of batches that a task with a backlog ships before the next task's turn. */
const batchesPerTurn = 8;
/**
 * Milliseconds by which a task may be ahead of its allocation's unshipped lines. Loki treats an allocation as one
 * stream, and rejects lines that are an hour behind its newest.
 */
const streamLeadMs = 30 * 60_000;
/** Time in milliseconds for a log sink to accept one batch, after which it is sent again. */
const logSinkTimeoutMs = 30_000;
/** Time in milliseconds for which the removal of an allocation waits for its last lines to be shipped. */
const logFlushTimeoutMs = 3_000;
/** Milliseconds after which text without a newline is shipped as a line. */
const partialLineMs = 5_000;

const storedCursors = list(struct('LogCursor', { key: str, index: int, offset: int, timeUs: int }));

interface ShipperOptions {
  readonly name: string;
  /** The file in which positions survive an agent restart. */
  readonly path: string;
  readonly namespaces: readonly string[];
}

interface ShipperDependencies {
  readonly sink: LogSink;
  /** Whether lines are skipped instead of sent. */
  readonly isMuted?: () => Promise<boolean>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly conditions: Conditions;
  readonly node: () => { readonly Name: string };
  readonly runners: () => readonly LoggedAlloc[];
  readonly logsOf: (runner: LoggedAlloc) => Promise<AllocLogs>;
}

/** What a round knows about the allocation whose tasks have their turn. */
interface Turn {
  readonly runner: LoggedAlloc;
  readonly logs: AllocLogs;
  /** As of before the listing of `logs`. */
  readonly isOver: boolean;
  readonly isMuted: boolean | undefined;
  readonly signal: AbortSignal;
  /** Reports output that can't be read. */
  readonly skip: (error: unknown) => undefined;
}

const keyOf = ({ id }: LoggedAlloc, { type, task }: LogStream): string => `${id} ${type} ${task}`;

/** Follows the task logs of a node, and sends them to one syslog or OTLP receiver. */
export class LogShipper {
  readonly #options: ShipperOptions;
  readonly #deps: ShipperDependencies;
  readonly #cursors = new Map<string, ShippingCursor>();
  /** Finished allocations with nothing left to ship. */
  readonly #done = new WeakSet<LoggedAlloc>();
  readonly #health: SinkHealth;
  #failures = 0;
  #isSaved = true;

  constructor(options: ShipperOptions, dependencies: ShipperDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#health = new SinkHealth(options.name, dependencies);
  }

  /** Ships logs until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, log, metrics, sink } = this.#deps;
    const { name } = this.#options;
    await this.#load();
    try {
      for (let savedMs = 0; !signal.aborted; ) {
        let pauseMs = 0;
        try {
          if (!(await this.#round(signal))) pauseMs = pollMs;
          this.#health.roundEnded();
        } catch (error) {
          signal.throwIfAborted();
          if (this.#failures === 0) log.warn('could not ship task logs; retrying', { sink: name, error });
          metrics.incr('nomad.client.logs.sink_errors', 1, { sink: name });
          this.#health.failed(AppError.from(error).message);
          const retryAfterMs = error instanceof OutboundError ? error.retryAfterMs : 0;
          pauseMs = outboundRetryMs({ minMs: pollMs, maxMs: 15_000 }, this.#failures++, retryAfterMs);
        }
        if (clock.monotonicMs() - savedMs >= pollMs) {
          await this.#save();
          savedMs = clock.monotonicMs();
        }
        await clock.sleep(pauseMs, signal);
      }
    } finally {
      sink.close();
      await this.#save();
    }
  }

  /** Gives a working receiver a moment for an allocation's last lines, and counts the rest as dropped. */
  async release(runner: LoggedAlloc): Promise<void> {
    if (!this.#isWanted(runner)) return;
    const { clock } = this.#deps;
    const streams = await listLogStreams(runner);
    const unsent = (): number => streams.reduce((sum, stream) => sum + this.#unsentBytes(runner, stream), 0);
    const untilMs = clock.monotonicMs() + logFlushTimeoutMs;
    while (unsent() > 0 && this.#failures === 0 && clock.monotonicMs() < untilMs) await clock.sleep(100);
    this.#done.add(runner);
    this.#drop(runner, 'collected', unsent());
    if (unsent() > 0) this.#health.missed();
  }

  #isWanted(runner: LoggedAlloc): boolean {
    const { namespaces } = this.#options;
    return (
      !this.#done.has(runner) && (namespaces.length === 0 || namespaces.includes(runner.alloc.Namespace))
    );
  }

  /** Gives each task one turn, so that a noisy one can't starve others. Returns whether more is waiting. */
  async #round(signal: AbortSignal): Promise<boolean> {
    let hasMore = false;
    const isMuted = await this.#deps.isMuted?.();
    for (const runner of this.#deps.runners()) {
      if (!this.#isWanted(runner)) continue;
      const { isOver } = runner;
      // One allocation's unreadable files must not stop the others.
      const skip = (error: unknown): undefined => {
        this.#deps.log.debug('could not read logs to ship', { alloc_id: runner.id, error });
        this.#deps.metrics.incr('nomad.client.logs.sink_errors', 1, { sink: this.#options.name });
      };
      const logs = await this.#deps.logsOf(runner).catch(skip);
      if (!logs) continue;
      const dueMs = (streams: readonly LogStream[]): number =>
        Math.min(...streams.map((stream) => this.#nextFile(runner, stream)?.modifiedMs ?? Infinity));
      const tasks = [...Map.groupBy(logs.streams, ({ task }) => task).values()];
      let horizonMs = Infinity;
      for (const streams of tasks.toSorted((a, b) => dueMs(a) - dueMs(b))) {
        if (dueMs(streams) > horizonMs) break;
        const turn = { runner, logs, isOver, isMuted, signal, skip };
        for (let batch = 0; batch < batchesPerTurn && (await this.#shipBatch(streams, turn)); batch++) {
          horizonMs = Math.min(horizonMs, dueMs(streams) + streamLeadMs);
          hasMore ||= streams.some((stream) => this.#unsentBytes(runner, stream) > 0);
        }
      }
      if (isOver && logs.streams.every((stream) => this.#unsentBytes(runner, stream) === 0))
        this.#done.add(runner);
    }
    return hasMore;
  }

  /** Sends the next lines of one task's streams. Returns whether there were any. */
  async #shipBatch(streams: readonly LogStream[], turn: Turn): Promise<boolean> {
    const { runner } = turn;
    const chunks = await Promise.all(streams.map((stream) => this.#read(stream, turn).catch(turn.skip)));
    const lines = nextShippedLines(chunks.filter((chunk) => chunk !== undefined));
    if (lines.length === 0 || this.#done.has(runner)) return false;
    const { Namespace: namespace, JobID: job, TaskGroup: group } = runner.alloc;
    const node = this.#deps.node().Name;
    const labels = { namespace, job, group, task: streams[0]?.task ?? '', alloc: runner.id, node };
    if (!turn.isMuted) await this.#send({ labels, lines }, turn.signal);
    for (const stream of streams) {
      const last = lines.findLast((line) => line.stream === stream.type);
      if (last) this.#move(runner, stream, last.after);
    }
    return true;
  }

  /** Returns the file that has a stream's next unshipped byte. */
  #nextFile(runner: LoggedAlloc, stream: LogStream): StreamFile | undefined {
    const { index, offset } = this.#cursors.get(keyOf(runner, stream)) ?? { index: 0, offset: 0 };
    return stream.files.find((each) => each.index > index || (each.index === index && each.end > offset));
  }

  /** Reads the next output of a stream, if there is any. */
  async #read(stream: LogStream, { runner, logs, isOver }: Turn): Promise<UnshippedChunk | undefined> {
    const known = this.#cursors.get(keyOf(runner, stream));
    const { index, offset, timeUs: nextUs } = known ?? { index: 0, offset: 0, timeUs: 0 };
    const lostBytes = this.#rotatedBytes(runner, stream);
    const file = this.#nextFile(runner, stream);
    if (!file) return undefined;
    const from = file.index === index ? offset : 0;
    this.#drop(runner, 'rotated', lostBytes);
    // A sink that was just added has not fallen behind. A file ends up to a line before the size that the estimate assumes.
    if (known && lostBytes > maxShippedChunkBytes) this.#health.missed();
    if (file.index !== index) this.#move(runner, stream, { index: file.index, offset: 0, timeUs: nextUs });
    const to = Math.min(file.end, from + maxShippedChunkBytes);
    const bytes = await readLogRange(logs.directory, file, [from, to]);
    if (bytes.length === 0) return undefined;
    const isRotated = file !== stream.files.at(-1);
    const isFinal = isOver || isRotated || this.#deps.clock.nowMs() - file.modifiedMs > partialLineMs;
    return {
      stream: stream.type,
      cursor: { index: file.index, offset: from, timeUs: nextUs },
      from,
      bytes,
      times: await new LineTimes(logs, stream, file).of({ from, bytes }),
      takesPartial: isFinal || bytes.length === maxShippedChunkBytes,
      hasMore: isRotated || to < file.end,
    };
  }

  async #send(batch: ShippedLines, stopping: AbortSignal): Promise<void> {
    const { clock, sink, metrics, log } = this.#deps;
    stopping.throwIfAborted();
    const sending = new AbortController();
    const abort = (): void => sending.abort();
    const late = (): void => sending.abort(new Error(`no response within ${logSinkTimeoutMs / 1_000} s`));
    const timer = clock.after(logSinkTimeoutMs, late);
    stopping.addEventListener('abort', abort);
    const refusal = await sink
      .send(batch, sending.signal)
      .catch((error: unknown) => {
        throw sending.signal.reason ?? error;
      })
      .finally(() => {
        timer.cancel();
        stopping.removeEventListener('abort', abort);
      });
    this.#health.responded(refusal?.reason);
    const refused = Math.min(batch.lines.length, refusal?.lines ?? 0);
    if (this.#failures > 0) log.info('shipping task logs again', { sink: this.#options.name });
    this.#failures = 0;
    const labels = { sink: this.#options.name, namespace: batch.labels.namespace };
    metrics.incr('nomad.client.logs.shipped_lines', Math.max(0, batch.lines.length - refused), labels);
    if (refused > 0) metrics.incr('nomad.client.logs.rejected_lines', refused, labels);
  }

  /** Estimates the bytes that were rotated away before they were shipped, from the task's log file size. */
  #rotatedBytes(runner: LoggedAlloc, stream: LogStream): number {
    const { index, offset } = this.#cursors.get(keyOf(runner, stream)) ?? { index: 0, offset: 0 };
    const lostFiles = (stream.files[0]?.index ?? 0) - index;
    const { Job, TaskGroup } = runner.alloc;
    const task = Job?.TaskGroups?.find(({ Name }) => Name === TaskGroup)?.Tasks?.find(
      ({ Name }) => Name === stream.task,
    );
    return Math.max(0, lostFiles * (task?.LogConfig?.MaxFileSizeMB ?? 10) * 2 ** 20 - offset);
  }

  #unsentBytes(runner: LoggedAlloc, stream: LogStream): number {
    const { index, offset } = this.#cursors.get(keyOf(runner, stream)) ?? { index: 0, offset: 0 };
    return stream.files
      .filter((file) => file.index >= index)
      .reduce(
        (sum, file) => sum + Math.max(0, file.end - (file.index === index ? offset : 0)),
        this.#rotatedBytes(runner, stream),
      );
  }

  #drop({ alloc }: LoggedAlloc, reason: 'rotated' | 'collected', bytes: number): void {
    const labels = { sink: this.#options.name, namespace: alloc.Namespace, reason };
    if (bytes > 0) this.#deps.metrics.incr('nomad.client.logs.dropped_bytes', bytes, labels);
  }

  #move(runner: LoggedAlloc, stream: LogStream, cursor: ShippingCursor): void {
    this.#cursors.set(keyOf(runner, stream), cursor);
    this.#isSaved = false;
  }

  async #load(): Promise<void> {
    try {
      const stored = decode(storedCursors, JSON.parse(await readFile(this.#options.path, 'utf8')));
      for (const { key, ...cursor } of stored ?? []) this.#cursors.set(key, cursor);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#deps.log.warn('could not read what was shipped; logs are sent again', { error });
    }
  }

  async #save(): Promise<void> {
    if (this.#isSaved) return;
    this.#isSaved = true;
    const current = new Set(this.#deps.runners().map(({ id }) => id));
    for (const key of this.#cursors.keys())
      if (!current.has(key.slice(0, key.indexOf(' ')))) this.#cursors.delete(key);
    const text = JSON.stringify([...this.#cursors].map(([key, cursor]) => ({ key, ...cursor })));
    await writeFileAtomic(this.#options.path, text, { directoryMode: 0o700, durable: false }).catch(
      (error: unknown) => this.#deps.log.debug('could not store what was shipped', { error }),
    );
  }
}
