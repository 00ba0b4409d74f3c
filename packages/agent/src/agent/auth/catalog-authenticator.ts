// SPDX-License-Identifier: MPL-2.0
// Identifies callers of the catalog's ports for the audit log. It never denies a request: the routes and the servers do.

import { createHash } from 'node:crypto';
import { CatalogACL_Rights, make, type Route } from '@serai/api';
import { AppError, boundedCache, type Clock } from '#base';
import type { Authenticator, Credentials, HttpDependencies, Identity } from '#http';
import type { RpcCaller } from '#rpc';

/** Tokens of catalog requests whose identity an agent caches; the least recently used are evicted first. */
const maxCatalogIdentities = 10_000;
/** Age in milliseconds at which a cached identity is refreshed in the background. */
const refreshMs = 10_000;
/** Timeout in milliseconds for a server to identify the token of a catalog request. After it, the lookup fails. */
const lookupTimeoutMs = 3_000;

const anonymous: Identity = { accessorId: '' };
const unidentified: Identity = { accessorId: '', name: 'unidentified token' };

/** The services that `CatalogAuthenticator` uses. */
interface CatalogAuthenticatorDependencies extends Pick<HttpDependencies, 'nativeMeshTask'> {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  /** Identifies tokens of the region, which the catalog accepts or denies without knowing their accessor. */
  readonly authenticator: Authenticator;
  /** The token that applies to requests without one; '' for none. */
  readonly defaultToken: () => string;
}

/**
 * Identifies callers of the built-in Consul-compatible HTTP API for the audit log, with a cache. It never denies a
 * request.
 */
export class CatalogAuthenticator implements Authenticator {
  readonly #region: string;
  readonly #deps: CatalogAuthenticatorDependencies;
  readonly #cache = boundedCache<{ readonly identity: Identity; readonly atMs: number }>(
    maxCatalogIdentities,
  );

  constructor(region: string, dependencies: CatalogAuthenticatorDependencies) {
    this.#region = region;
    this.#deps = dependencies;
  }

  /** A secret's accessor never changes, so cached identities are used immediately and an outage does not delay them. */
  async authenticate(credentials: Credentials, route: Route): Promise<Identity> {
    const token = credentials.token || this.#deps.defaultToken();
    if (token === '') return anonymous;
    const task = this.#deps.nativeMeshTask?.(token);
    if (task) return { accessorId: task.allocId, name: task.name };
    const key = createHash('sha256').update(token).digest('base64');
    const cached = this.#cache.get(key);
    if (!cached || this.#deps.clock.monotonicMs() - cached.atMs >= refreshMs) {
      if (cached) this.#remember(key, cached.identity);
      const lookup = this.#lookUp({ ...credentials, token }, route).then(
        (identity) => (identity ? this.#remember(key, identity) : unidentified),
        () => unidentified,
      );
      if (!cached) return await lookup;
    }
    return cached.identity;
  }

  /** Resolves to undefined for an unknown token. Rejects if no server responds. */
  async #lookUp(credentials: Credentials, route: Route): Promise<Identity | undefined> {
    const { rpc, authenticator } = this.#deps;
    const query = { Region: this.#region, AllowStale: true, AuthToken: credentials.token };
    const reply = await rpc
      .call(CatalogACL_Rights, make(CatalogACL_Rights.request, query), { timeoutMs: lookupTimeoutMs })
      .catch((error: unknown) => {
        if (AppError.from(error).code !== 'denied') throw error;
      });
    if (reply?.AccessorID)
      return { accessorId: reply.AccessorID, name: reply.Description, management: reply.Management };
    const ofRegion = await authenticator.authenticate(credentials, route);
    if (ofRegion.accessorId !== '') return ofRegion;
    return reply?.Enabled === false ? anonymous : undefined;
  }

  #remember(key: string, identity: Identity): Identity {
    this.#cache.set(key, { identity, atMs: this.#deps.clock.monotonicMs() });
    return identity;
  }
}
