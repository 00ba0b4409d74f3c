// SPDX-License-Identifier: MPL-2.0
// Reads one task's log stream into a queue of lines with their times.

import { type JobLogLine, logInterruptedPrefix } from '@serai/api';
import { AppError, type Clock, type Timer } from '#base';
import { LineSplitter } from './line-splitter.ts';

/** Milliseconds after which text without a newline, such as a prompt, is sent as a line. */
const partialLineMs = 1_000;
/** Number of characters that a line counts for besides its text. */
const lineOverheadChars = 100;

/** What a task's log stream delivers. */
export type LogPiece =
  /** `times` has pairs of an offset in `data` and Unix microseconds. Nomad's clients send none. */
  | { readonly kind: 'output'; readonly data: Uint8Array; readonly times: readonly number[] }
  /** The existing output has been sent. */
  | { readonly kind: 'caught-up' }
  /** Older lines are left out. */
  | { readonly kind: 'cut' }
  /** An error line that doesn't end the stream. */
  | { readonly kind: 'notice'; readonly text: string };

/** One task's log stream that is merged into a job's logs. */
export interface LogSource {
  readonly of: Pick<JobLogLine, 'Alloc' | 'Group' | 'Task' | 'Node' | 'Stream'>;
  /** The time, in Unix milliseconds, at which existing lines without times are sorted. */
  readonly untimedMs: number;
  /** The stream ends before its first line after this time, in Unix milliseconds. */
  readonly untilMs: number;
  readonly open: () => AsyncIterable<LogPiece>;
}

/** A line that waits for its turn. */
export interface QueuedLine {
  readonly line: JobLogLine;
  readonly timeUs: number;
  /** On the monotonic clock. */
  readonly arrivedMs: number;
  readonly chars: number;
}

/** The lines of one log stream that were read but not merged yet. */
export class SourceLines {
  readonly #source: LogSource;
  readonly #clock: Clock;
  readonly #changed: () => void;
  readonly #splitter = new LineSplitter();
  #queue: QueuedLine[] = [];
  #taken = 0;
  /** The time of the line that is being read, if the node has sent one. */
  #lineUs: number | undefined;
  #isCut = false;
  #isPastEnd = false;
  #heardMs: number;
  chars = 0;
  isCaughtUp = false;
  hasEnded = false;

  constructor(
    source: LogSource,
    { clock, changed }: { readonly clock: Clock; readonly changed: () => void },
  ) {
    this.#source = source;
    this.#clock = clock;
    this.#changed = changed;
    this.#heardMs = clock.monotonicMs();
  }

  get next(): QueuedLine | undefined {
    return this.#queue[this.#taken];
  }

  /** When the source last had output, on the monotonic clock. More may be on its way. */
  get heardMs(): number {
    return this.#heardMs;
  }

  /** Removes the next line, which must exist. */
  shift(): JobLogLine {
    const { line, chars } = this.#queue[this.#taken++] as QueuedLine;
    this.chars -= chars;
    if (this.#taken * 2 >= this.#queue.length)
      [this.#queue, this.#taken] = [this.#queue.slice(this.#taken), 0];
    return line;
  }

  /** Reads the stream to its end, and awaits `room` after each piece of output. Never rejects. */
  async read(room: () => Promise<void>): Promise<void> {
    let idle: Timer | undefined;
    const flush = (): void => {
      idle = undefined;
      this.#flush();
    };
    try {
      for await (const piece of this.#source.open()) {
        if (piece.kind === 'cut') this.#isCut = true;
        else if (piece.kind === 'notice') this.#report(piece.text);
        else if (piece.kind === 'caught-up') this.#catchUp();
        else {
          const before = this.chars;
          this.#split(piece.data, piece.times);
          if (this.#isPastEnd) break;
          // A progress bar adds to its line all the time, which must hold back neither that line nor others.
          if (this.chars > before || !this.isCaughtUp) {
            idle?.cancel();
            idle = undefined;
            await this.#pause(room);
          }
          if (this.#splitter.hasPartialLine) idle ??= this.#clock.after(partialLineMs, flush);
        }
      }
      this.#put(this.#splitter.end());
    } catch (error) {
      this.#report(AppError.from(error).message);
    } finally {
      idle?.cancel();
      this.hasEnded = true;
      this.#changed();
    }
  }

  /** Says that the merged log goes on without waiting for this source. */
  reportLate(): void {
    this.#report(`${logInterruptedPrefix}its node is slow to respond, so its lines come late`);
  }

  async #pause(room: () => Promise<void>): Promise<void> {
    // While reading is paused, the node can't send more.
    this.#heardMs = Infinity;
    this.#changed();
    await room();
    this.#heardMs = this.#clock.monotonicMs();
    this.#changed();
  }

  #catchUp(): void {
    if (this.isCaughtUp) return;
    this.isCaughtUp = true;
    this.#changed();
  }

  #flush(): void {
    this.#put(this.#splitter.flush());
    this.#changed();
  }

  #report(text: string): void {
    this.#flush();
    const line = { ...this.#source.of, Time: this.#clock.nowIso(), Text: '', Error: text };
    this.#enqueue(line, this.#clock.nowMs() * 1_000, this.#clock.monotonicMs());
    this.#catchUp();
  }

  /** A line has the time of its first byte. */
  #split(data: Uint8Array, times: readonly number[]): void {
    for (let at = 0; at === 0 || at < times.length; at += 2) {
      const timeUs = times[at + 1];
      const continues = this.#splitter.hasPartialLine;
      const texts = this.#splitter.push(data.subarray(times[at], times[at + 2]));
      if (continues && texts.length === 0) continue;
      if (continues) this.#put(texts.splice(0, 1));
      this.#lineUs = timeUs;
      this.#put(texts);
    }
  }

  #put(texts: readonly string[]): void {
    const { of, untimedMs, untilMs } = this.#source;
    const timeUs = this.#lineUs ?? (this.isCaughtUp ? this.#clock.nowMs() * 1_000 : undefined);
    this.#isPastEnd ||= Math.floor((timeUs ?? 0) / 1_000) > untilMs;
    if (texts.length === 0 || this.#isPastEnd) return;
    const Time = timeUs === undefined ? '' : new Date(timeUs / 1_000).toISOString();
    const arrivedMs = this.#clock.monotonicMs();
    for (const Text of texts) {
      const line = { ...of, Time, Text, Error: '', ...(this.#isCut && { IsCut: true }) };
      this.#enqueue(line, timeUs ?? untimedMs * 1_000, arrivedMs);
      this.#isCut = false;
    }
  }

  #enqueue(line: JobLogLine, timeUs: number, arrivedMs: number): void {
    const chars = line.Text.length + lineOverheadChars;
    this.#queue.push({ line, timeUs, arrivedMs, chars });
    this.chars += chars;
  }
}
