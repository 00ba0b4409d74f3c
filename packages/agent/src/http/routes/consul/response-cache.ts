// SPDX-License-Identifier: MPL-2.0
// The agent's response cache for requests with `?cached`.

import { AppError, boundedCache, type Clock } from '#base';

/** Maximum number of responses in the Consul API's agent cache. The least recently used are evicted first. */
const maxKept = 1_000;
/** The maximum age in milliseconds of a cached response if the request sets none. */
const usualAgeMs = 1_000;

/** The directives of a request's Cache-Control header. */
export interface CacheControl {
  readonly maxAgeMs: number;
  /** The maximum age of a cached response that is returned if the read fails. */
  readonly staleIfErrorMs: number;
}

/** Parses a request's Cache-Control header into its `max-age` and `stale-if-error` times. @throws AppError `invalid` */
export function parseCacheControl(header: string | undefined): CacheControl {
  const cacheControl = { maxAgeMs: usualAgeMs, staleIfErrorMs: 0 };
  for (const part of (header ?? '').split(',')) {
    const [name = '', value = ''] = part.trim().toLowerCase().split('=');
    if (name === 'must-revalidate') cacheControl.maxAgeMs = 0;
    if (name !== 'max-age' && name !== 'stale-if-error') continue;
    if (!/^\d{1,9}$/.test(value)) throw new AppError('invalid', 'Invalid Cache-Control header.');
    if (name === 'max-age') cacheControl.maxAgeMs = Number(value) * 1_000;
    else cacheControl.staleIfErrorMs = Number(value) * 1_000;
  }
  return cacheControl;
}

interface CachedReply {
  readonly value: unknown;
  readonly atMs: number;
}

/**
 * A Consul API read with `?cached` that may be served from the agent's response cache: its cache key, its Cache-Control
 * directives, and how to fetch it on a miss.
 */
export interface CacheLookup {
  readonly key: string;
  readonly cacheControl: CacheControl;
  /** Whether it is a blocking query, which is never served from the cache. */
  readonly waits: boolean;
  readonly fetchReply: () => Promise<unknown>;
}

class ResponseCache {
  readonly #clock: Clock;
  readonly #kept = boundedCache<CachedReply>(maxKept);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async get({
    key,
    cacheControl,
    waits,
    fetchReply,
  }: CacheLookup): Promise<{ value: unknown; hit: boolean; ageMs: number }> {
    const known = this.#kept.get(key);
    const ageMs = known ? this.#clock.monotonicMs() - known.atMs : Number.POSITIVE_INFINITY;
    if (known && !waits && ageMs <= cacheControl.maxAgeMs) return { value: known.value, hit: true, ageMs };
    try {
      const value = await fetchReply();
      this.#kept.set(key, { value, atMs: this.#clock.monotonicMs() });
      return { value, hit: false, ageMs: 0 };
    } catch (error) {
      if (known && ageMs <= cacheControl.staleIfErrorMs) return { value: known.value, hit: true, ageMs };
      throw error;
    }
  }
}

/** One for each agent. */
const caches = new WeakMap<object, ResponseCache>();

/** Returns an agent's cache for Consul API requests with `?cached`, creating it on first use. */
export function responseCache(agent: object, clock: Clock): ResponseCache {
  let cache = caches.get(agent);
  if (!cache) {
    cache = new ResponseCache(clock);
    caches.set(agent, cache);
  }
  return cache;
}
