// SPDX-License-Identifier: MPL-2.0
// The cache of all live queries, and its connection to the event stream.

import { type ApiClient, ApiError, type ResponseOf, type Route, type RouteInput } from '@serai/api';
import { eventFilterFor, pollIntervalFor } from './event-filter.ts';
import { LiveQuery, type QueryState } from './live-query.ts';
import { EventFeed, type StreamState } from './stream.ts';

/** How long a response stays cached after its last subscriber leaves, in milliseconds. This makes going back instant. */
const cacheTtlMs = 60_000;

/** The DOM events that show that somebody is using the page. */
const inputEvents = ['pointermove', 'pointerdown', 'keydown', 'wheel'] as const;

interface CacheEntry {
  readonly reader: LiveQuery<unknown>;
  readonly listeners: Set<() => void>;
  drop?: ReturnType<typeof setTimeout> | undefined;
}

/** An API request whose response the web UI keeps current, by refetching it after events or at an interval. */
export interface QueryRequest<R extends Route> {
  readonly route: R;
  readonly input: RouteInput<R>;
  /** see `LiveOptions` */
  readonly everyMs: number | undefined;
  readonly about: string | undefined;
}

/**
 * A UI component's subscription to an automatically refreshed API response: read its state, refetch it, or unsubscribe.
 */
export interface QuerySubscription<T> {
  readonly state: () => QueryState<T>;
  readonly retry: () => void;
  readonly leave: () => void;
}

/**
 * What the web UI's cache of automatically refreshed API responses needs: the API client, and a key for the current
 * user and region.
 */
export interface LiveCacheDependencies {
  readonly client: () => ApiClient;
  readonly sessionKey: () => string;
  /** Whether the user's token may subscribe to every topic. */
  readonly isManagement?: boolean;
}

/**
 * The web UI's cache of API responses, which shares them between components and refetches them when a matching event
 * arrives on the agent's event stream.
 */
export class LiveCache {
  readonly #parts: LiveCacheDependencies;
  readonly #kept = new Map<string, CacheEntry>();
  readonly #feed: EventFeed;
  readonly #watchers = new Set<() => void>();
  /** The fetches of the cached responses that the current render has subscribed to. */
  readonly #refetches: Promise<void>[] = [];
  #state: StreamState = 'connecting';

  constructor(parts: LiveCacheDependencies) {
    this.#parts = parts;
    this.#feed = new EventFeed({
      ...parts,
      since: () => this.#since(),
      isSettled: () => {
        const read = [...this.#kept.values()].filter(({ listeners }) => listeners.size > 0);
        return read.length > 0 && read.every(({ reader }) => !reader.state.first);
      },
      onEvents: (events) => this.#each((reader) => reader.handleEvents(events)),
      onGap: () => this.#each((reader) => void reader.retry()),
      onState: (state) => this.#become(state),
    });
  }

  get state(): StreamState {
    return this.#state;
  }

  /** Connects to the event stream. Returns the function that disconnects, and drops all cached responses. */
  start(): () => void {
    const disconnect = this.#feed.start();
    const wake = (): void => this.#each((reader) => reader.wake());
    for (const type of inputEvents) document.addEventListener(type, wake, { passive: true });
    return () => {
      for (const type of inputEvents) document.removeEventListener(type, wake);
      disconnect();
      for (const { reader } of this.#kept.values()) reader.end();
      this.#kept.clear();
    };
  }

  /** Refetches all active queries, so that the result of a write shows immediately. */
  refresh(): void {
    this.#each((reader) => void reader.retry());
  }

  /** Resolves when the cached responses that the current render uses have been replaced. Undefined if it uses none. */
  readonly refetched = (): Promise<unknown> | undefined =>
    this.#refetches.length === 0 ? undefined : Promise.all(this.#refetches);

  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }

  /** Subscribes to a query, starting it if it isn't cached. `changed` is called after each fetch. */
  follow<R extends Route>(
    key: string,
    requested: QueryRequest<R>,
    changed: () => void,
  ): QuerySubscription<ResponseOf<R>> {
    const kept = this.#kept.get(key) ?? this.#open(key, requested);
    clearTimeout(kept.drop);
    kept.listeners.add(changed);
    const refetch = kept.listeners.size === 1 ? kept.reader.resume() : undefined;
    if (refetch) {
      this.#refetches.push(refetch);
      queueMicrotask(() => void this.#refetches.shift());
    }
    return {
      state: () => kept.reader.state as QueryState<ResponseOf<R>>,
      retry: () => void kept.reader.retry(),
      leave: () => this.#leave(key, kept, changed),
    };
  }

  #open<R extends Route>(key: string, { route, input, everyMs, about }: QueryRequest<R>): CacheEntry {
    const listeners = new Set<() => void>();
    const reader = new LiveQuery<unknown>({
      read: (signal) => this.#parts.client().request(route, { ...input, signal }),
      filter: eventFilterFor(route.name, (input as { params?: Record<string, string> }).params, about),
      everyMs: everyMs ?? pollIntervalFor(route.name, this.#parts.isManagement === true),
      now: () => performance.now(),
      after: (ms, run) => {
        const timer = setTimeout(run, ms);
        return () => clearTimeout(timer);
      },
      changed: () => {
        for (const listener of listeners) listener();
      },
      isRetryable,
    });
    const kept: CacheEntry = { reader, listeners };
    this.#kept.set(key, kept);
    void reader.retry();
    return kept;
  }

  #leave(key: string, kept: CacheEntry, changed: () => void): void {
    kept.listeners.delete(changed);
    if (kept.listeners.size > 0) return;
    kept.reader.pause();
    kept.drop = setTimeout(() => {
      kept.reader.end();
      if (this.#kept.get(key) === kept) this.#kept.delete(key);
    }, cacheTtlMs);
  }

  #each(run: (reader: LiveQuery<unknown>) => void): void {
    for (const { reader, listeners } of this.#kept.values()) if (listeners.size > 0) run(reader);
  }

  /** The first index that the oldest cached response doesn't include. */
  #since(): number | undefined {
    const known = [...this.#kept.values()].flatMap(({ reader }) => (reader.index > 0 ? [reader.index] : []));
    return known.length === 0 ? undefined : Math.min(...known) + 1;
  }

  #become(state: StreamState): void {
    if (state === this.#state) return;
    this.#state = state;
    if (state === 'hidden') this.#each((reader) => reader.pause());
    else this.#each((reader) => void reader.resume());
    for (const watcher of this.#watchers) watcher();
  }
}

/** Whether an error is worth retrying: a network error, a rate limit or a server error. */
function isRetryable(error: unknown): boolean {
  return !(error instanceof ApiError) || error.status === 429 || error.status >= 500;
}
