// SPDX-License-Identifier: MPL-2.0
// Merges the logs of many tasks in the order in which their lines were written, with a bounded buffer.

import type { JobLogLine } from '@serai/api';
import { type Clock, Notifier } from '#base';
import { type LogSource, type QueuedLine, SourceLines } from './source-lines.ts';

/** Milliseconds for which a line waits for older ones from logs that had nothing more to send. */
const holdMs = 100;
/** Milliseconds for which merged logs wait for a log whose existing lines don't arrive. Those then come out of order. */
const stalledLogMs = 5_000;
/** Maximum number of characters buffered for the reader of a job's merged logs. Beyond it, reading from the tasks' logs pauses. */
export const maxBufferedLogChars = 8_000_000;
/** Number of characters in one batch of lines, which is encoded without a pause. */
const batchChars = 256_000;
/** Interval in milliseconds between heartbeats. */
const aliveMs = 10_000;

/** Merges the log streams of a job's tasks into one stream of lines. */
export class JobLog {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #sources = new Set<SourceLines>();
  readonly #arrived = new Notifier();
  readonly #drained = new Notifier();

  constructor(clock: Clock, signal: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
  }

  /** Reads a source to its end. Never rejects: a failure is reported as an error line. */
  async add(source: LogSource): Promise<void> {
    const lines = new SourceLines(source, { clock: this.#clock, changed: () => this.#arrived.notify() });
    this.#sources.add(lines);
    await lines.read(async () => {
      // A source without lines always reads on, since all others wait for it.
      while (lines.next && this.#bufferedChars > maxBufferedLogChars) await this.#drained.next(this.#signal);
    });
  }

  /** Yields batches of lines, and an empty batch as a heartbeat. Ends when all sources have, unless more may come. */
  async *lines(moreMayCome: () => boolean): AsyncGenerator<readonly JobLogLine[]> {
    const clock = this.#clock;
    const signal = this.#signal;
    for (let aliveAtMs = 0; !signal.aborted; ) {
      const nowMs = clock.monotonicMs();
      const { batch, dueMs } = this.#take(nowMs);
      if (batch.length > 0 || nowMs >= aliveAtMs) {
        this.#drained.notify();
        aliveAtMs = nowMs + aliveMs;
        yield batch;
      } else if (this.#sources.size === 0 && !moreMayCome()) return;
      else
        await Notifier.anyWithin([this.#arrived], Math.min(dueMs, aliveAtMs) - nowMs, {
          clock,
          signal,
        }).catch(() => {});
    }
  }

  get #bufferedChars(): number {
    return this.#sources.values().reduce((sum, { chars }) => sum + chars, 0);
  }

  /** Takes the lines that no older one can precede anymore, and returns when the next one is due. */
  #take(nowMs: number): { readonly batch: JobLogLine[]; readonly dueMs: number } {
    const batch: JobLogLine[] = [];
    for (let chars = 0; chars < batchChars; ) {
      for (const source of this.#sources) if (source.hasEnded && !source.next) this.#sources.delete(source);
      const { source, untilUs } = oldestOf(this.#sources);
      const dueMsOf = dueTimes(this.#sources);
      if (!source?.next) break;
      if (dueMsOf(source.next) > nowMs) return { batch, dueMs: dueMsOf(source.next) };
      for (const each of this.#sources) if (!each.next && !each.isCaughtUp) each.reportLate();
      do {
        chars += source.next.chars;
        batch.push(source.shift());
      } while (
        source.next &&
        source.next.timeUs < untilUs &&
        dueMsOf(source.next) <= nowMs &&
        chars < batchChars
      );
    }
    return { batch, dueMs: Infinity };
  }
}

/** Returns the source with the oldest line, and the time of the oldest line of the others. */
function oldestOf(sources: Iterable<SourceLines>): {
  readonly source: SourceLines | undefined;
  readonly untilUs: number;
} {
  let source: SourceLines | undefined;
  let oldestUs = Infinity;
  let untilUs = Infinity;
  for (const each of sources) {
    const timeUs = each.next?.timeUs ?? Infinity;
    if (timeUs < oldestUs) [source, oldestUs, untilUs] = [each, timeUs, oldestUs];
    else untilUs = Math.min(untilUs, timeUs);
  }
  return { source, untilUs };
}

/**
 * Returns a function that gives the time at which a line may be emitted. A source with no queued line may still send an older
 * one, so the merge waits after its last output (`heardMs`): briefly if it is caught up, and longer otherwise.
 */
function dueTimes(sources: Iterable<SourceLines>): (line: QueuedLine) => number {
  let dueMs = 0;
  let lineHoldMs = -Infinity;
  for (const { next, isCaughtUp, heardMs } of sources) {
    if (next) continue;
    dueMs = Math.max(dueMs, heardMs + (isCaughtUp ? holdMs : stalledLogMs));
    if (isCaughtUp) lineHoldMs = holdMs;
  }
  return ({ arrivedMs }) => Math.max(dueMs, arrivedMs + lineHoldMs);
}
