// SPDX-License-Identifier: MPL-2.0
// The cache of all live queries, and its connection to the event stream.

import { type ApiClient, ApiError, type ResponseOf, type Route, type RouteInput } from '@serai/api';
import { concernOf } from './concern.ts';
import { Reader, type Reading } from './reader.ts';
import { EventFeed, type StreamState } from './stream.ts';

/** How long a response stays cached after its last subscriber leaves, in milliseconds. This makes going back instant. */
const keptMs = 60_000;

interface Kept {
  readonly reader: Reader<unknown>;
  readonly listeners: Set<() => void>;
  drop?: ReturnType<typeof setTimeout> | undefined;
}

/** An API request whose response is kept current. */
export interface Question<R extends Route> {
  readonly route: R;
  readonly input: RouteInput<R>;
  /** see `LiveOptions` */
  readonly everyMs: number | undefined;
  readonly about: string | undefined;
}

/** A component's handle on a live query: read its state, refetch it, or unsubscribe. */
export interface Followed<T> {
  readonly state: () => Reading<T>;
  readonly again: () => void;
  readonly leave: () => void;
}

/** Dependencies of the live query cache: the API client, and a key for the current user and region. */
export interface LiveParts {
  readonly client: () => ApiClient;
  readonly who: () => string;
}

/** Caches API responses, shares them between components, and refetches them when a matching event arrives. */
export class Live {
  readonly #parts: LiveParts;
  readonly #kept = new Map<string, Kept>();
  readonly #feed: EventFeed;
  readonly #watchers = new Set<() => void>();
  #state: StreamState = 'connecting';

  constructor(parts: LiveParts) {
    this.#parts = parts;
    this.#feed = new EventFeed({
      ...parts,
      since: () => this.#since(),
      isSettled: () => {
        const read = [...this.#kept.values()].filter(({ listeners }) => listeners.size > 0);
        return read.length > 0 && read.every(({ reader }) => !reader.state.first);
      },
      onEvents: (events) => this.#each((reader) => reader.hear(events)),
      onGap: () => this.#each((reader) => void reader.again()),
      onState: (state) => this.#become(state),
    });
  }

  get state(): StreamState {
    return this.#state;
  }

  start(): void {
    this.#feed.start();
  }

  /** Drops all cached responses and reconnects, for when the user changes. */
  restart(): void {
    for (const { reader } of this.#kept.values()) reader.end();
    this.#kept.clear();
    this.#feed.restart();
  }

  /** Refetches all active queries, so that the result of a write shows immediately. */
  refresh(): void {
    this.#each((reader) => void reader.again());
  }

  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }

  /** Subscribes to a query, starting it if it isn't cached. `changed` is called after each fetch. */
  follow<R extends Route>(key: string, asked: Question<R>, changed: () => void): Followed<ResponseOf<R>> {
    const kept = this.#kept.get(key) ?? this.#open(key, asked);
    clearTimeout(kept.drop);
    kept.listeners.add(changed);
    if (kept.listeners.size === 1) kept.reader.resume();
    return {
      state: () => kept.reader.state as Reading<ResponseOf<R>>,
      again: () => void kept.reader.again(),
      leave: () => this.#leave(key, kept, changed),
    };
  }

  #open<R extends Route>(key: string, { route, input, everyMs, about }: Question<R>): Kept {
    const listeners = new Set<() => void>();
    const reader = new Reader<unknown>({
      read: (signal) => this.#parts.client().request(route, { ...input, signal }),
      concern: concernOf(route.name, (input as { params?: Record<string, string> }).params, about),
      everyMs,
      now: () => performance.now(),
      after: (ms, run) => {
        const timer = setTimeout(run, ms);
        return () => clearTimeout(timer);
      },
      changed: () => {
        for (const listener of listeners) listener();
      },
      passes,
    });
    const kept: Kept = { reader, listeners };
    this.#kept.set(key, kept);
    void reader.again();
    return kept;
  }

  #leave(key: string, kept: Kept, changed: () => void): void {
    kept.listeners.delete(changed);
    if (kept.listeners.size > 0) return;
    kept.reader.pause();
    kept.drop = setTimeout(() => {
      kept.reader.end();
      if (this.#kept.get(key) === kept) this.#kept.delete(key);
    }, keptMs);
  }

  #each(run: (reader: Reader<unknown>) => void): void {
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
    else this.#each((reader) => reader.resume());
    for (const watcher of this.#watchers) watcher();
  }
}

/** Whether an error is worth retrying: a network error, a rate limit or a server error. */
function passes(error: unknown): boolean {
  return !(error instanceof ApiError) || error.status === 429 || error.status >= 500;
}
