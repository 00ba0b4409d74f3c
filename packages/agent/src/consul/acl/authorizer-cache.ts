// SPDX-License-Identifier: MPL-2.0
// Caches tokens' catalog permissions from the servers, for requests that an agent serves itself. Entries are
// short-lived, so changes take effect quickly.

import { CatalogACL_Rights, consulAnonymousTokenId } from '@serai/api';
import { AppError, boundedCache, type Clock } from '#base';
import type { RpcCaller } from '#rpc';
import { CacheRefresher, isOutage } from '#rpc';
import { type Authorizer, allowAll, denyAll } from './authorizer.ts';
import { compileAuthorizer } from './compile-permissions.ts';
import type { ConsulRuleSet } from './rule.ts';

/** Maximum age in milliseconds of a token's cached catalog permissions. After it, the servers are queried again. */
const maxAgeMs = 1_000;
/**
 * Maximum number of tokens whose catalog permissions are cached for use when no server is reachable. The least
 * recently used are evicted first.
 */
export const maxCachedAuthorizers = 1_000;
/** Timeout in milliseconds for fetching a token's catalog permissions from the servers. After it, the call fails. */
const callTimeoutMs = 10_000;
/** Timeout in milliseconds for refreshing a token's cached catalog permissions. After it, the cached ones apply. */
const refreshTimeoutMs = 1_000;

/** The region and `down_policy` with which an agent resolves and caches the permissions of Consul ACL tokens. */
export interface AuthorizerCacheOptions {
  readonly region: string;
  /** Consul's `down_policy`, which applies while no server responds: `extend-cache`, `allow` or `deny`. */
  readonly downPolicy: string;
}

interface Known {
  readonly authorizer: Authorizer;
  /** Without the default policy. */
  readonly explicit: Authorizer;
  readonly atMs: number;
}

const mayAllButAcl: Authorizer = { ...allowAll, acl: () => 'deny' };

/**
 * Resolves Consul ACL tokens to their permissions by querying the servers, and caches the results briefly on the agent.
 */
export class AuthorizerCache {
  readonly #options: AuthorizerCacheOptions;
  readonly #rpc: RpcCaller;
  readonly #clock: Clock;
  readonly #refresher: CacheRefresher;
  readonly #known = boundedCache<Known>(maxCachedAuthorizers);

  constructor(
    options: AuthorizerCacheOptions,
    dependencies: { readonly rpc: RpcCaller; readonly clock: Clock },
  ) {
    this.#options = options;
    this.#rpc = dependencies.rpc;
    this.#clock = dependencies.clock;
    this.#refresher = new CacheRefresher(refreshTimeoutMs, dependencies.clock);
  }

  /** Returns a token's authorizer. Rejects with an AppError `denied` for an unknown token. */
  async of(token: string): Promise<Authorizer> {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#known.get(token);
    if (known && nowMs - known.atMs < maxAgeMs) return known.authorizer;
    const { downPolicy } = this.#options;
    const isFixed = downPolicy === 'allow' || downPolicy === 'deny';
    if (known && !isFixed) {
      await this.#refresher.refresh(known, () => this.#update(token));
      return (this.#known.get(token) ?? known).authorizer;
    }
    try {
      return await this.#update(token);
    } catch (error) {
      if (!isFixed || !isOutage(error)) throw error;
      return downPolicy === 'allow' ? allowAll : denyAll;
    }
  }

  /** Fetches a token's permissions and caches them. A token that the servers reject is forgotten. */
  async #update(token: string): Promise<Authorizer> {
    const atMs = this.#clock.monotonicMs();
    try {
      const { authorizer, explicit } = await this.#ask(token);
      this.#known.set(token, { authorizer, explicit, atMs });
      return authorizer;
    } catch (error) {
      if (AppError.from(error).code === 'denied') this.#known.delete(token);
      throw error;
    }
  }

  /** Like `of`, but the default policy, the anonymous token and disabled catalog ACLs grant nothing. */
  async explicitOf(token: string): Promise<Authorizer> {
    if (token === '' || token === 'anonymous') return { ...denyAll, accessorId: consulAnonymousTokenId };
    await this.of(token);
    return this.#known.get(token)?.explicit ?? denyAll;
  }

  async #ask(token: string): Promise<Omit<Known, 'atMs'>> {
    const options = {
      Region: this.#options.region,
      Namespace: '',
      MinQueryIndex: 0,
      MaxQueryTime: 0,
      AllowStale: true,
    };
    const rest = { Prefix: '', Filter: '', PerPage: 0, NextToken: '', Reverse: false, Forwarded: false };
    const reply = await this.#rpc.call(
      CatalogACL_Rights,
      { ...options, ...rest, AuthToken: token },
      { signal: AbortSignal.timeout(callTimeoutMs) },
    );
    if (reply.Management) return { authorizer: allowAll, explicit: allowAll };
    if (!reply.Enabled) return { authorizer: allowAll, explicit: denyAll };
    const permissions = (Array.isArray(reply.Rights) ? reply.Rights : []) as readonly ConsulRuleSet[];
    const compiled = compileAuthorizer(permissions, reply.DefaultPolicy === 'allow' ? mayAllButAcl : denyAll);
    const ofJobs = reply.JobNamespaces && { jobNamespaces: new Map(Object.entries(reply.JobNamespaces)) };
    const authorizer = { ...compiled, ...ofJobs, accessorId: reply.AccessorID };
    if (reply.DefaultPolicy !== 'allow') return { authorizer, explicit: authorizer };
    return { authorizer, explicit: { ...compileAuthorizer(permissions), accessorId: reply.AccessorID } };
  }
}
