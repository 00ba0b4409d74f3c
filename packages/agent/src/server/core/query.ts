// SPDX-License-Identifier: MPL-2.0
// Reads: blocking queries, paging, and replies that are built once per change and shared by all who ask.

import type { QueryMeta, QueryOptions } from '@serai/api';
import { AppError } from '#base';
import type { Page } from '#model';
import type { RpcContext } from '#rpc';
import { type StateSnapshot, type TableName, WatchSet } from '#state';
import type { CoreContext } from './context.ts';

/** Longest wait of a blocking query, and what one without a wait gets. */
export const maxBlockMs = 300_000;
/** A random part of the wait is added, so that queries that started together don't end together. */
const jitterFraction = 16;
const jitterStepMs = 100;

export type Meta = Omit<QueryMeta, 'NextToken'>;

/** QueryMeta of an answer at this index. The leader never lags. */
export function metaAt(index: number, KnownLeader = true): QueryMeta {
  return { Index: index, LastContact: 0, KnownLeader, NextToken: '' };
}

/** Answers a read: at once, or when what it found changed after MinQueryIndex. */
export async function query<T extends object>(
  context: CoreContext,
  call: {
    readonly args: QueryOptions;
    readonly rpc: RpcContext;
    /** 0 where Nomad says 0 as long as there never was anything; otherwise every answer can be waited on */
    readonly leastIndex?: 0;
  },
  run: (snapshot: StateSnapshot, watch: WatchSet) => { index: number; value: T },
): Promise<T & QueryMeta> {
  const { args, rpc, leastIndex = 1 } = call;
  const { store } = context;
  context.metrics.incr('nomad.nomad.rpc.query');
  // The value may be made when it is asked for, so that a query that goes on waiting does not make it.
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
            // Most find their answer without waiting, and a signal costs more than that.
            signal: () => AbortSignal.any([rpc.signal, context.stopping]),
            run: look,
          })
          .catch((error: unknown) => {
            throw context.stopping.aborted ? AppError.from(context.stopping.reason) : error;
          });
  return Object.assign(metaAt(index, context.isLeader()), found.value);
}

function waitMs(context: CoreContext, args: QueryOptions): number {
  const asked = args.MaxQueryTime / 1e6;
  const waitMs = asked <= 0 || asked > maxBlockMs ? maxBlockMs : asked;
  // In whole steps: timers of thousands of waiters that end together are cheaper than one for each.
  const jitterMs = (context.random.float() * waitMs) / jitterFraction;
  return waitMs + Math.floor(jitterMs / jitterStepMs) * jitterStepMs;
}

/** Of a list that was sorted: rows of all pages. */
export function totalOf(page: Page<unknown>): { readonly Total?: number } {
  return page.total === undefined ? {} : { Total: page.total };
}

/** Namespace of a request that is about one object. */
export function namespaceOf(args: { readonly Namespace: string }): string {
  return args.Namespace === '' ? 'default' : args.Namespace;
}

/** Nomad refuses id prefixes with half a byte. */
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

/** All that decides what a list shows: for a `ReplyCache`. */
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

/** Replies kept per cache; the oldest goes first. */
const maxCachedReplies = 256;
/** Of tables with more rows than this only pages are kept: whole lists would take as much memory as the tables. */
const maxCachedRows = 10_000;
/** … and pages of this many rows at most. */
const maxCachedPage = 1_000;

/** One level for each table. What was built of a table goes with it, and does not keep its rows. */
interface Kept {
  byTable?: WeakMap<object, Kept>;
  replies?: Map<string, object>;
}

/**
 * Keeps what an endpoint answered as long as the tables it read are the same, so that the HTTP layer can recognise the
 * answer and send the bytes it encoded before.
 */
export class ReplyCache {
  readonly #tables: readonly TableName[];
  readonly #root: Kept = {};

  constructor(tables: readonly TableName[]) {
    this.#tables = tables;
  }

  /** The same for a list of which there may be very much. */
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
    if (replies.size > maxCachedReplies) replies.delete(replies.keys().next().value as string);
    return reply;
  }

  #repliesOf(snapshot: StateSnapshot): Map<string, object> {
    let level = this.#root;
    for (const name of this.#tables) {
      const table = snapshot.tables[name];
      let next = level.byTable?.get(table);
      if (!next) {
        next = {};
        // What was built of other tables never comes back.
        level.byTable = new WeakMap([[table, next]]);
      }
      level = next;
    }
    level.replies ??= new Map();
    return level.replies;
  }
}
