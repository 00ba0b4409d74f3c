// SPDX-License-Identifier: MPL-2.0
// Keeps one API response current.

import type { ApiReply } from '@serai/api';
import { type Concern, concerns } from './concern.ts';
import type { LiveEvent } from './event.ts';

/** How long events are collected before a refetch, in milliseconds. */
export const gatherMs = 250;
/** Minimum time between the starts of two fetches of one query, in milliseconds. */
export const leastGapMs = 1000;
/** Slow queries are refetched less often: at least this multiple of their duration apart. */
const restFactor = 4;
const retryMs = [1000, 2000, 5000, 10_000] as const;

/** The state of a live query: its latest value and error. */
export interface Reading<T> {
  /** The last successful response. It is kept when a later fetch fails. */
  readonly value?: T;
  readonly nextToken?: string;
  readonly error?: unknown;
  /** True until the first fetch has finished. */
  readonly first: boolean;
}

/** The fetch function, event filter and timers of one live query. */
export interface ReaderParts<T> {
  readonly read: (signal: AbortSignal) => Promise<ApiReply<T>>;
  readonly concern: Concern | undefined;
  /** Polling interval for data that has no events. Undefined disables polling. */
  readonly everyMs: number | undefined;
  readonly now: () => number;
  /** Like setTimeout, but returns a cancel function. */
  readonly after: (ms: number, run: () => void) => () => void;
  readonly changed: () => void;
  /** Whether a failed fetch should be retried. */
  readonly passes: (error: unknown) => boolean;
}

/** Fetches one query, and refetches it after matching events, with rate limiting and retry backoff. */
export class Reader<T> {
  readonly #parts: ReaderParts<T>;
  #state: Reading<T> = { first: true };
  #index = 0;
  #startedMs = 0;
  #tookMs = 0;
  #failures = 0;
  #reading: AbortController | undefined;
  #again = false;
  #paused = false;
  #cancel: (() => void) | undefined;

  constructor(parts: ReaderParts<T>) {
    this.#parts = parts;
  }

  get state(): Reading<T> {
    return this.#state;
  }

  /** State index of the last successful response, or 0. */
  get index(): number {
    return this.#index;
  }

  hear(events: readonly LiveEvent[]): void {
    const { concern } = this.#parts;
    if (concern && events.some((event) => event.index > this.#index && concerns(concern, event)))
      this.#plan(gatherMs);
  }

  /** Refetches now, after missed events or a write. */
  async again(): Promise<void> {
    this.#cancel?.();
    this.#cancel = undefined;
    if (this.#reading) this.#again = true;
    else await this.#read();
  }

  pause(): void {
    this.#paused = true;
    this.#cancel?.();
    this.#cancel = undefined;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    void this.again();
  }

  end(): void {
    this.pause();
    this.#reading?.abort();
  }

  #plan(ms: number): void {
    if (this.#cancel || this.#paused) return;
    if (this.#reading) {
      this.#again = true;
      return;
    }
    const gap = Math.max(leastGapMs, this.#tookMs * restFactor);
    const wait = Math.max(ms, this.#startedMs + gap - this.#parts.now());
    this.#cancel = this.#parts.after(wait, () => {
      this.#cancel = undefined;
      void this.#read();
    });
  }

  async #read(): Promise<void> {
    const { read, now, everyMs, changed, passes } = this.#parts;
    const gone = new AbortController();
    this.#reading = gone;
    this.#again = false;
    this.#startedMs = now();
    let wait = everyMs;
    try {
      const { value, meta } = await read(gone.signal);
      this.#state = { value, nextToken: meta.NextToken, first: false };
      this.#index = meta.Index;
      this.#failures = 0;
    } catch (error) {
      if (gone.signal.aborted) return;
      const { error: _, ...before } = this.#state;
      this.#state = { ...before, error, first: false };
      wait = passes(error) ? retryMs[Math.min(this.#failures, retryMs.length - 1)] : undefined;
      this.#failures += 1;
    } finally {
      this.#reading = undefined;
      this.#tookMs = now() - this.#startedMs;
    }
    changed();
    if (this.#again) this.#plan(gatherMs);
    else if (wait !== undefined) this.#plan(wait);
  }
}
