// SPDX-License-Identifier: MPL-2.0
// Helpers for reads: blocking queries, paging, and a response cache shared by all callers.

import { createHash } from 'node:crypto';
import type { QueryMeta, QueryOptions } from '@serai/api';
import { AppError, type BoundedCache, boundedCache } from '#base';
import type { Page } from '#model';
import type { RpcContext } from '#rpc';
import { type StateSnapshot, type TableName, WatchSet } from '#state';
import type { CoreContext } from './context.ts';

/** Maximum and default wait time of a blocking query, in milliseconds. */
export const maxBlockMs = 300_000;
/** Up to 1/16 of the wait is added as jitter, so that queries that started together don't time out together. */
const jitterFraction = 16;
const jitterStepMs = 100;

/** Builds the query metadata of a response at this index. */
export function queryMetaAt(index: number, KnownLeader = true): QueryMeta {
  return { Index: index, LastContact: 0, KnownLeader, NextToken: '' };
}

/** Runs a read as a blocking query: it responds immediately, or once the result changes after MinQueryIndex. */
export async function query<T extends object>(
  context: CoreContext,
  call: {
    readonly args: QueryOptions;
    readonly rpc: RpcContext;
    /** Pass 0 where Nomad returns index 0 for a table that was always empty. The default of 1 can be blocked on. */
    readonly leastIndex?: 0;
  },
  run: (snapshot: StateSnapshot, watch: WatchSet) => { index: number; value: T },
): Promise<T & QueryMeta> {
  const { args, rpc, leastIndex = 1 } = call;
  const { store } = context;
  context.metrics.incr('nomad.nomad.rpc.query');
  // The value may be a lazy getter, so that a query that keeps waiting doesn't compute it.
  const look = (
    snapshot: StateSnapshot,
    watch: WatchSet,
  ): { index: number; value: { readonly value: T } } => {
    const found = run(snapshot, watch);
    return { index: Math.max(leastIndex, found.index), value: found };
  };
  const { index, value: found } =
    args.MinQueryIndex === 0
      ? look(store.snapshot(), new WatchSet())
      : await store
          .blockingQuery({
            minIndex: args.MinQueryIndex,
            maxWaitMs: waitMs(context, args),
            // Lazy, because most queries don't wait and a combined signal is expensive.
            signal: () => AbortSignal.any([rpc.signal, context.stopping]),
            run: look,
          })
          .catch((error: unknown) => {
            throw context.stopping.aborted ? AppError.from(context.stopping.reason) : error;
          });
  return Object.assign(queryMetaAt(index, context.isLeader()), found.value);
}

/** Returns the digest by which a client and a server tell whether they have the same value. See `digestQuery`. */
export const digestOf = (value: unknown): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('base64');

/**
 * Runs a read as a blocking query that waits for a value that the caller doesn't have yet, instead of a higher index. It
 * suits values that are derived from busy tables but rarely change. A caller without a digest gets the value at once.
 */
export function digestQuery<T extends object>(
  context: CoreContext,
  { args, rpc }: { readonly args: QueryOptions & { readonly Digest: string }; readonly rpc: RpcContext },
  run: (snapshot: StateSnapshot, watch: WatchSet) => { readonly value: T; readonly isKnown: boolean },
): Promise<T & QueryMeta> {
  const call = { args: { ...args, MinQueryIndex: args.Digest === '' ? 0 : 1 }, rpc };
  return query(context, call, (snapshot, watch) => {
    const { value, isKnown } = run(snapshot, watch);
    return { index: isKnown ? 1 : Math.max(2, snapshot.index), value };
  });
}

function waitMs(context: CoreContext, args: QueryOptions): number {
  const asked = args.MaxQueryTime / 1e6;
  const waitMs = asked <= 0 || asked > maxBlockMs ? maxBlockMs : asked;
  // Round to whole steps, so that thousands of waiters can share a few timers.
  const jitterMs = (context.random.float() * waitMs) / jitterFraction;
  return waitMs + Math.floor(jitterMs / jitterStepMs) * jitterStepMs;
}

/** Returns a list response's `Total` field (the rows on all pages), which only sorted lists have. */
export function totalOf(page: Page<unknown>): { readonly Total?: number } {
  return page.total === undefined ? {} : { Total: page.total };
}

/** Returns a request's namespace, or "default" if it is empty. */
export function namespaceOf(args: { readonly Namespace: string }): string {
  return args.Namespace === '' ? 'default' : args.Namespace;
}

/** Validates and lowercases a UUID prefix. Like Nomad, it rejects an odd number of hex digits. */
export function checkIdPrefix(prefix: string): string {
  const hex = prefix.replaceAll('-', '');
  if (prefix === '') return prefix;
  if (!/^[0-9a-fA-F]*$/.test(hex)) {
    throw new AppError(
      'internal',
      `Invalid UUID: encoding/hex: invalid byte in prefix ${JSON.stringify(prefix)}`,
    );
  }
  if (hex.length % 2 !== 0) throw new AppError('internal', 'Input (without hyphens) must be even length');
  return prefix.toLowerCase();
}

/**
 * Builds the key under which a server caches the response of a list RPC, from everything that affects the list's
 * contents.
 */
export function listKey(view: string, args: QueryOptions): string {
  const {
    AuthToken: _token,
    MinQueryIndex: _index,
    MaxQueryTime: _time,
    AllowStale: _stale,
    ...asked
  } = args;
  return JSON.stringify([view, asked]);
}

/** Maximum number of responses per response cache. The least recently used is evicted first. */
const maxCachedReplies = 256;
/** Maximum table size, in rows, for which unpaged lists are cached. */
const maxCachedRows = 10_000;
/** Maximum size of a cached page of a larger table, in rows. */
const maxCachedPage = 1_000;

/** One cache level per table, weakly keyed so that responses don't keep old rows alive. */
interface CacheLevel {
  byTable?: WeakMap<object, CacheLevel>;
  replies?: BoundedCache<object>;
}

/**
 * Caches an endpoint's responses until one of its tables changes. Returning the same object lets the HTTP layer reuse the
 * encoded bytes.
 */
export class ReplyCache {
  readonly #tables: readonly TableName[];
  readonly #root: CacheLevel = {};

  constructor(tables: readonly TableName[]) {
    this.#tables = tables;
  }

  /** Like `get`, but bypasses the cache for very large lists. */
  getList<T extends object>(
    snapshot: StateSnapshot,
    { key, perPage }: { readonly key: string; readonly perPage: number },
    build: () => T,
  ): T {
    const isPage = perPage > 0 && perPage <= maxCachedPage;
    const isSmall = this.#tables.every((name) => snapshot.count(name) <= maxCachedRows);
    return isPage || isSmall ? this.get(snapshot, key, build) : build();
  }

  get<T extends object>(snapshot: StateSnapshot, key: string, build: () => T): T {
    const replies = this.#repliesOf(snapshot);
    const known = replies.get(key);
    if (known) return known as T;
    const reply = build();
    replies.set(key, reply);
    return reply;
  }

  #repliesOf(snapshot: StateSnapshot): BoundedCache<object> {
    let level = this.#root;
    for (const name of this.#tables) {
      const table = snapshot.tables[name];
      let next = level.byTable?.get(table);
      if (!next) {
        next = {};
        // Older versions of a table are never read again, so keep only the newest.
        level.byTable = new WeakMap([[table, next]]);
      }
      level = next;
    }
    level.replies ??= boundedCache(maxCachedReplies);
    return level.replies;
  }
}
