// SPDX-License-Identifier: MPL-2.0
// Caches the JSON Web Key Sets (JWKS) of identity providers.

import type { JSONWebKeySet } from 'jose';
import { AppError, boundedCache, type Clock } from '#base';
import { providerFetch } from './provider-fetch.ts';

/** Maximum number of cached JWKS documents. The least recently used is evicted first. */
const maxKeySets = 100;
/** How long a JWKS document is cached, in milliseconds. */
const keySetTtlMs = 600_000;
/** Minimum time before an unknown key ID causes a JWKS document to be fetched again, in milliseconds. */
const keySetRefreshMs = 30_000;

/** The URL of a JWKS document and the PEM CAs to trust when fetching it. */
interface JwksSource {
  readonly url: string;
  readonly ca: readonly string[];
}

interface CacheEntry {
  readonly keys: Promise<JSONWebKeySet>;
  readonly atMs: number;
}

/** Fetches and caches the JSON Web Key Sets of identity providers. */
export class JwksCache {
  readonly #clock: Clock;
  readonly #cache = boundedCache<CacheEntry>(maxKeySets);

  constructor(dependencies: { readonly clock: Clock }) {
    this.#clock = dependencies.clock;
  }

  /** Returns a key set. Pass `again` when a key was missing, to refresh it early. */
  get(source: JwksSource, options: { readonly again?: boolean } = {}): Promise<JSONWebKeySet> {
    const name = JSON.stringify(source);
    const known = this.#cache.get(name);
    const nowMs = this.#clock.monotonicMs();
    const ttlMs = options.again ? keySetRefreshMs : keySetTtlMs;
    if (known && nowMs - known.atMs < ttlMs) return known.keys;
    const keys = this.#load(source);
    this.#cache.set(name, { keys, atMs: nowMs });
    keys.catch(() => this.#cache.delete(name));
    return keys;
  }

  async #load({ url, ca }: JwksSource): Promise<JSONWebKeySet> {
    const answer = await providerFetch(ca, this.#clock)(url, { headers: { accept: 'application/json' } });
    const set: unknown = await answer.json().catch(() => undefined);
    const keys = (set as { keys?: unknown } | null | undefined)?.keys;
    if (!Array.isArray(keys)) {
      throw new AppError('unavailable', `${JSON.stringify(url)} returned no JSON Web Key Set`, {
        context: { isProviderFailure: true },
      });
    }
    return { keys };
  }
}
