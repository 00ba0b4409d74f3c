// SPDX-License-Identifier: MPL-2.0
// The DNS server's catalog cache. Frequently requested reads are kept current with blocking queries, and recent results
// are kept for when no server is reachable.

import { type BoundedCache, boundedCache, type Clock, type Logger, TaskSet } from '#base';
import { CacheRefresher, isOutage } from '#rpc';
import type { CatalogSource, InstanceQuery, QueryCall, ReadOptions, ReadResult } from '../catalog/source.ts';

/** The number of reads, each within `idleMs` of the last, after which a result is kept current by a blocking query. */
const hotReads = 8;
/** Milliseconds without a read after which a result is no longer kept current. */
const idleMs = 30_000;
/**
 * Maximum number of catalog reads that the DNS server keeps current, each with a blocking query. Other reads are made
 * on demand.
 */
export const maxFollowed = 256;
/**
 * Maximum number of catalog results that the DNS server caches for use when no server is reachable. Beyond it, entries
 * are evicted.
 */
export const maxCachedResults = 5_000;
/** The minimum delay in milliseconds between two blocking queries for the same result. */
const pauseMs = 20;
const retryMs = 1_000;
/** Timeout in milliseconds for refreshing a cached DNS result. After it, the query is answered from the cache. */
const refreshTimeoutMs = 500;

type Source = Pick<CatalogSource, 'node' | 'instances' | 'execute'>;

/** How many catalog reads a DNS cache keeps current with blocking queries, and how many results it holds. */
export interface ReadCacheLimits {
  readonly followed: number;
  readonly results: number;
}

interface CachedRead {
  answer: ReadResult<unknown>;
  atMs: number;
  readMs: number;
  reads: number;
  /** Whether the result is known to be current. */
  live: boolean;
  followed: boolean;
}

/** The DNS server's cache of catalog reads. Blocking queries keep frequently read results current. */
export class CatalogReadCache {
  /** Increases whenever a watched result changes. */
  version = 0;
  readonly #source: Source;
  readonly #clock: Clock;
  readonly #work: TaskSet;
  readonly #refresher: CacheRefresher;
  readonly #kept: BoundedCache<CachedRead>;
  readonly #limits: ReadCacheLimits;
  #followed = 0;

  constructor(
    source: Source,
    dependencies: { readonly clock: Clock; readonly log: Logger },
    limits: ReadCacheLimits = { followed: maxFollowed, results: maxCachedResults },
  ) {
    this.#limits = limits;
    this.#kept = boundedCache(limits.results);
    this.#source = source;
    this.#clock = dependencies.clock;
    this.#refresher = new CacheRefresher(refreshTimeoutMs, dependencies.clock);
    this.#work = new TaskSet(dependencies.log);
  }

  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /** Returns a source for one query. Afterward, `isLive` reports whether all its reads came from watched results. */
  reader(): Source & { readonly isLive: () => boolean } {
    let isLive = true;
    const read = async <T>(
      key: readonly unknown[],
      options: ReadOptions,
      call: (options: ReadOptions) => Promise<ReadResult<T>>,
    ): Promise<ReadResult<T>> => {
      const kept = await this.#read(JSON.stringify([key, options.token, options.datacenter]), options, call);
      isLive &&= kept.live;
      return kept.answer as ReadResult<T>;
    };
    return {
      isLive: () => isLive,
      node: (name, options) => read(['node', name], options, (given) => this.#source.node(name, given)),
      instances: (query: InstanceQuery, options) =>
        read(['instances', query], options, (given) => this.#source.instances(query, given)),
      // Its order may depend on network distances, whose changes do not wake blocking queries.
      execute: (query: QueryCall, options) => {
        isLive = false;
        return this.#source.execute(query, options);
      },
    };
  }

  async #read(
    key: string,
    options: ReadOptions,
    call: (options: ReadOptions) => Promise<ReadResult<unknown>>,
  ): Promise<CachedRead> {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#kept.get(key);
    if (known) {
      known.reads = nowMs - known.readMs > idleMs ? 1 : known.reads + 1;
      known.readMs = nowMs;
      if (known.live) return known;
    }
    const update = (): Promise<CachedRead> => this.#update(key, options, call);
    const isUsable = known && options.stale && nowMs - known.atMs <= (options.maxStaleMs ?? 0);
    if (!isUsable) return await update();
    await this.#refresher.refresh(known, update);
    return this.#kept.get(key) ?? known;
  }

  /** Reads a result from the servers and caches it. */
  async #update(
    key: string,
    options: ReadOptions,
    call: (options: ReadOptions) => Promise<ReadResult<unknown>>,
  ): Promise<CachedRead> {
    const nowMs = this.#clock.monotonicMs();
    let answer: ReadResult<unknown>;
    try {
      answer = await call(options);
    } catch (error) {
      // A denial that arrives late must not leave the old result in use.
      if (!isOutage(error)) this.#kept.delete(key);
      throw error;
    }
    const known = this.#kept.get(key);
    const kept = known ?? { answer, atMs: nowMs, readMs: nowMs, reads: 1, live: false, followed: false };
    if (!kept.live) Object.assign(kept, { answer, atMs: nowMs });
    this.#kept.set(key, kept);
    if (options.stale && !kept.followed && kept.reads >= hotReads && this.#followed < this.#limits.followed)
      this.#work.run('follow the catalog', (signal) => this.#follow(kept, { ...options, signal }, call));
    return kept;
  }

  async #follow(
    kept: CachedRead,
    options: ReadOptions & { readonly signal: AbortSignal },
    call: (options: ReadOptions) => Promise<ReadResult<unknown>>,
  ): Promise<void> {
    kept.followed = true;
    this.#followed += 1;
    const { signal, maxAgeMs: _, ...fresh } = options;
    try {
      while (!signal.aborted && this.#clock.monotonicMs() - kept.readMs < idleMs) {
        try {
          // What is not known to be the newest is read at once.
          const next = kept.live ? { index: kept.answer.index, waitMs: idleMs } : {};
          const answer = await call({ ...fresh, ...next, signal });
          const isNew = answer.index !== kept.answer.index || !kept.live;
          Object.assign(kept, { answer, atMs: this.#clock.monotonicMs(), live: true });
          if (isNew) this.version += 1;
          await this.#clock.sleep(pauseMs, signal);
        } catch {
          if (signal.aborted) return;
          // The next query reads for itself and gets the error.
          kept.live = false;
          this.version += 1;
          await this.#clock.sleep(retryMs, signal).catch(() => {});
        }
      }
    } finally {
      kept.followed = false;
      kept.live = false;
      this.#followed -= 1;
      this.version += 1;
    }
  }
}
