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
/** Polling slows down to this share of the time since the last event, write or input, so that an idle tab is quiet. */
const idleShare = 0.5;
/** It slows down to at most this multiple of its interval. */
const maxSlowdown = 3;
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
  #lastRead: Promise<void> | undefined;
  #retry = false;
  #paused = false;
  #cancel: (() => void) | undefined;
  /** When the planned fetch starts. */
  #dueMs = 0;
  #activeMs = 0;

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
    if (filter && events.some((event) => event.index > this.#index && matchesFilter(filter, event))) {
      this.#activeMs = this.#parts.now();
      this.#plan(batchMs);
    }
  }

  /** Returns to the full polling rate, because somebody is using the page. */
  wake(): void {
    const { everyMs, now } = this.#parts;
    this.#activeMs = now();
    if (everyMs !== undefined && this.#cancel) this.#plan(this.#startedMs + everyMs - now());
  }

  /** Refetches now, after missed events or a write. Resolves when a fetch that started after this call has ended. */
  async retry(): Promise<void> {
    this.#activeMs = this.#parts.now();
    if (this.#reading) {
      await this.#lastRead;
      if (this.#paused) return;
    }
    this.#cancel?.();
    this.#cancel = undefined;
    // Calls that waited for the same fetch share the next one.
    if (!this.#reading) this.#lastRead = this.#read();
    await this.#lastRead;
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

  /** Plans a fetch, unless an earlier one is planned. */
  #plan(ms: number): void {
    if (this.#paused) return;
    if (this.#reading) {
      this.#retry = true;
      return;
    }
    const gap = Math.max(minIntervalMs, this.#tookMs * backoffFactor);
    const now = this.#parts.now();
    const wait = Math.max(0, ms, this.#startedMs + gap - now);
    if (this.#cancel && this.#dueMs <= now + wait) return;
    this.#cancel?.();
    this.#dueMs = now + wait;
    this.#cancel = this.#parts.after(wait, () => {
      this.#cancel = undefined;
      this.#lastRead = this.#read();
    });
  }

  async #read(): Promise<void> {
    const { read, now, everyMs, changed, isRetryable } = this.#parts;
    const abort = new AbortController();
    this.#reading = abort;
    this.#retry = false;
    this.#startedMs = now();
    const idleMs = now() - this.#activeMs;
    let wait = everyMs && Math.min(Math.max(everyMs, idleMs * idleShare), everyMs * maxSlowdown);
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
