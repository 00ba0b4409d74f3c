// SPDX-License-Identifier: MPL-2.0
// Keeps one API response current.

import type { ApiReply } from '@serai/api';
import type { LiveEvent } from './event.ts';
import { type EventFilter, matchesFilter } from './event-filter.ts';

/** How long the web UI collects event stream events before it refetches an affected API response, in milliseconds. */
export const batchMs = 250;
/**
 * Minimum time between the starts of two fetches of one automatically refreshed API response in the web UI, in
 * milliseconds.
 */
export const minIntervalMs = 1000;
/** Slow queries are refetched less often: at least this multiple of their duration apart. */
const backoffFactor = 4;
const retryMs = [1000, 2000, 5000, 10_000] as const;

/** The latest value and error of an API response that the web UI refreshes automatically. */
export interface QueryState<T> {
  /** The last successful response. It is kept when a later fetch fails. */
  readonly value?: T;
  readonly nextToken?: string;
  readonly error?: unknown;
  /** True until the first fetch has finished. */
  readonly first: boolean;
}

/** The fetch function, event filter and timers with which the web UI keeps one API response current. */
export interface LiveQueryDependencies<T> {
  readonly read: (signal: AbortSignal) => Promise<ApiReply<T>>;
  readonly filter: EventFilter | undefined;
  /** Polling interval for data that has no events. Undefined disables polling. */
  readonly everyMs: number | undefined;
  readonly now: () => number;
  /** Like setTimeout, but returns a cancel function. */
  readonly after: (ms: number, run: () => void) => () => void;
  readonly changed: () => void;
  /** Whether a failed fetch should be retried. */
  readonly isRetryable: (error: unknown) => boolean;
}

/**
 * Keeps one API response current in the web UI by refetching it after relevant event stream events, with rate limiting
 * and retry backoff.
 */
export class LiveQuery<T> {
  readonly #parts: LiveQueryDependencies<T>;
  #state: QueryState<T> = { first: true };
  #index = 0;
  #startedMs = 0;
  #tookMs = 0;
  #failures = 0;
  #reading: AbortController | undefined;
  #retry = false;
  #paused = false;
  #cancel: (() => void) | undefined;

  constructor(parts: LiveQueryDependencies<T>) {
    this.#parts = parts;
  }

  get state(): QueryState<T> {
    return this.#state;
  }

  /** State index of the last successful response, or 0. */
  get index(): number {
    return this.#index;
  }

  handleEvents(events: readonly LiveEvent[]): void {
    const { filter } = this.#parts;
    if (filter && events.some((event) => event.index > this.#index && matchesFilter(filter, event)))
      this.#plan(batchMs);
  }

  /** Refetches now, after missed events or a write. */
  async retry(): Promise<void> {
    this.#cancel?.();
    this.#cancel = undefined;
    if (this.#reading) this.#retry = true;
    else await this.#read();
  }

  pause(): void {
    this.#paused = true;
    this.#cancel?.();
    this.#cancel = undefined;
  }

  /** Returns the fetch that replaces the response from before the pause, or undefined if it wasn't paused. */
  resume(): Promise<void> | undefined {
    if (!this.#paused) return undefined;
    this.#paused = false;
    return this.retry();
  }

  end(): void {
    this.pause();
    this.#reading?.abort();
  }

  #plan(ms: number): void {
    if (this.#cancel || this.#paused) return;
    if (this.#reading) {
      this.#retry = true;
      return;
    }
    const gap = Math.max(minIntervalMs, this.#tookMs * backoffFactor);
    const wait = Math.max(ms, this.#startedMs + gap - this.#parts.now());
    this.#cancel = this.#parts.after(wait, () => {
      this.#cancel = undefined;
      void this.#read();
    });
  }

  async #read(): Promise<void> {
    const { read, now, everyMs, changed, isRetryable } = this.#parts;
    const abort = new AbortController();
    this.#reading = abort;
    this.#retry = false;
    this.#startedMs = now();
    let wait = everyMs;
    try {
      const { value, meta } = await read(abort.signal);
      this.#state = { value, nextToken: meta.NextToken, first: false };
      this.#index = meta.Index;
      this.#failures = 0;
    } catch (error) {
      if (abort.signal.aborted) return;
      const { error: _, ...before } = this.#state;
      this.#state = { ...before, error, first: false };
      wait = isRetryable(error) ? retryMs[Math.min(this.#failures, retryMs.length - 1)] : undefined;
      this.#failures += 1;
    } finally {
      this.#reading = undefined;
      this.#tookMs = now() - this.#startedMs;
    }
    changed();
    if (this.#retry) this.#plan(batchMs);
    else if (wait !== undefined) this.#plan(wait);
  }
}
