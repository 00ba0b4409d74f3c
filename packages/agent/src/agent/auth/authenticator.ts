// SPDX-License-Identifier: MPL-2.0
// Identifies callers of this agent's HTTP API and authorizes the routes that it serves itself. A server uses its own
// state. A client agent queries the servers and caches the result for a while, also during an outage.

import { createHash } from 'node:crypto';
import { ACL_Authorize, make, type ReplyOf, type Route, routes } from '@serai/api';
import { AppError, boundedCache, type Clock } from '#base';
import type { Client } from '#client';
import type { Authenticator, Credentials, Identity } from '#http';
import type { RpcCaller } from '#rpc';
import type { AgentRequest, Principal, Server } from '#server';
import { authorizeByNomad } from './nomad-authorization.ts';

/** Maximum number of authorization responses that a client agent caches. The least recently used are evicted first. */
const maxAuthCacheEntries = 1_000;
/**
 * Maximum age in milliseconds of an authorization response cached by a client agent, even if `acl.token_ttl` is longer.
 * After that the servers are queried again, so deleted tokens and changed policies take effect within this time.
 */
const maxAuthCacheAgeMs = 1_000;
/**
 * Timeout in milliseconds for a client agent's request to the servers to identify a caller. After it, the lookup fails.
 */
const requestTimeoutMs = 5_000;

/** Interval in milliseconds at which a client checks whether its servers have enabled ACLs. */
const learnMs = 30_000;

const anonymous: Identity = { accessorId: '' };

function requestOf(credentials: Credentials, route: Route): AgentRequest {
  const { token, remoteAddress, namespace } = credentials;
  return { token, right: route.security.here ?? '', operation: route.name, namespace, remoteAddress };
}

/** Ignores an invalid token on routes that need none. */
function anonymousIfAllowed(error: unknown, route: Route): Identity {
  if (route.security.callers === 'anyone') return anonymous;
  throw error;
}

/**
 * Extends an authenticator to accept the migration token with which a Nomad client fetches an allocation's ephemeral
 * disk. The token grants nothing else.
 */
export function withMigrationTokens(
  authenticator: Authenticator,
  client: Pick<Client, 'movedDisk'> | undefined,
): Authenticator {
  if (!client) return authenticator;
  return {
    authenticate: (credentials, route) => {
      const { token, object = '' } = credentials;
      const isHeir = route.name === routes.fs.snapshot.name && client.movedDisk(object, token) !== undefined;
      return isHeir ? anonymous : authenticator.authenticate(credentials, route);
    },
  };
}

/** Identifies and authorizes callers of a server agent's HTTP API from the server's own copy of the cluster state. */
export class ServerAuthenticator implements Authenticator {
  readonly #server: Server;

  constructor(server: Server) {
    this.#server = server;
  }

  authenticate(credentials: Credentials, route: Route): Identity | Promise<Identity> {
    const identify = (): Identity => this.#identify(credentials, route);
    return this.#server.awaitNewToken(credentials.token)?.then(identify) ?? identify();
  }

  #identify(credentials: Credentials, route: Route): Identity {
    try {
      return identityOf(this.#server.authorize(requestOf(credentials, route)));
    } catch (error) {
      return anonymousIfAllowed(error, route);
    }
  }
}

/** A `Principal` remains the same object until its permissions change. */
const identities = new WeakMap<Principal, Identity>();

function identityOf(caller: Principal): Identity {
  let identity = identities.get(caller);
  if (!identity) {
    identity = asIdentity(caller);
    identities.set(caller, identity);
  }
  return identity;
}

function asIdentity({ id, kind, name, users, acl, policies, roles, global }: Principal): Identity {
  if (kind === 'anonymous') return anonymous;
  return {
    accessorId: id,
    name,
    management: acl.management,
    ...(users === undefined ? {} : { users }),
    ...(policies === undefined ? {} : { policies }),
    ...(roles === undefined ? {} : { roles }),
    ...(global === undefined ? {} : { global }),
  };
}

/** The ACL settings of a client-only agent. */
interface ClientAuthenticatorOptions {
  readonly region: string;
  /** This agent's `acl.enabled`. The servers can turn it on regardless. */
  readonly enabled: boolean;
  /** How long a response is cached, in milliseconds, up to `maxAuthCacheAgeMs`. */
  readonly ttlMs: number;
}

interface CacheEntry {
  readonly identity: Identity;
  readonly untilMs: number;
  /** When the token expires. */
  readonly expiresMs: number;
}

/**
 * Identifies and authorizes callers of a client-only agent's HTTP API by querying the servers, and caches their
 * responses.
 */
export class ClientAuthenticator implements Authenticator {
  readonly #options: ClientAuthenticatorOptions;
  readonly #deps: { readonly rpc: RpcCaller; readonly clock: Clock };
  readonly #cached = boundedCache<CacheEntry>(maxAuthCacheEntries);
  #enabled: boolean;

  constructor(
    options: ClientAuthenticatorOptions,
    dependencies: { readonly rpc: RpcCaller; readonly clock: Clock },
  ) {
    this.#options = options;
    this.#deps = dependencies;
    this.#enabled = options.enabled;
  }

  /** Whether ACLs are enforced here, because of this agent's configuration or its servers'. */
  get enabled(): boolean {
    return this.#enabled;
  }

  /** Polls the servers until they report ACLs, which this agent then enforces regardless of its configuration. */
  async learn(signal: AbortSignal): Promise<void> {
    const { rpc, clock } = this.#deps;
    const args = make(ACL_Authorize.request, { Region: this.#options.region, AllowStale: true });
    while (!this.#enabled) {
      try {
        this.#enabled = (await rpc.call(ACL_Authorize, args, { signal })).Enabled;
      } catch (error) {
        // Servers without this RPC method will not have it later either.
        if (AppError.from(error).code === 'unsupported') return;
      }
      if (!this.#enabled) await clock.sleep(learnMs, signal);
    }
  }

  async authenticate(credentials: Credentials, route: Route): Promise<Identity> {
    if (!this.#enabled) return anonymous;
    const request = requestOf(credentials, route);
    const key = createHash('sha256')
      .update(JSON.stringify([request.token, request.right, request.namespace]))
      .digest('base64');
    const nowMs = this.#deps.clock.nowMs();
    const cached = this.#cached.get(key);
    if (cached && cached.expiresMs <= nowMs) this.#cached.delete(key);
    else if (cached && cached.untilMs > nowMs && !credentials.fresh) return cached.identity;
    try {
      const reply = await this.#authorize(request);
      return this.#store(key, reply, nowMs);
    } catch (error) {
      const { code } = AppError.from(error);
      const unreachable = code === 'unavailable' || code === 'timeout';
      if (!unreachable) this.#cached.delete(key);
      if (unreachable && cached && cached.expiresMs > nowMs) return cached.identity;
      // The servers authorize requests that need no local permission.
      if (unreachable && request.right === '') return anonymous;
      return anonymousIfAllowed(error, route);
    }
  }

  async #authorize(request: AgentRequest): Promise<ReplyOf<typeof ACL_Authorize>> {
    const { region } = this.#options;
    try {
      return await this.#callServers(request);
    } catch (error) {
      if (AppError.from(error).code !== 'unsupported') throw error;
      return await authorizeByNomad(request, { region, rpc: this.#deps.rpc });
    }
  }

  #callServers(request: AgentRequest): Promise<ReplyOf<typeof ACL_Authorize>> {
    const args = make(ACL_Authorize.request, {
      Region: this.#options.region,
      Namespace: request.namespace,
      AllowStale: true,
      AuthToken: request.token,
      Right: request.right,
      Operation: request.operation,
    });
    return this.#deps.rpc.call(ACL_Authorize, args, { timeoutMs: requestTimeoutMs });
  }

  #store(key: string, reply: ReplyOf<typeof ACL_Authorize>, nowMs: number): Identity {
    const { AccessorID: accessorId, Name: name, Management: management, Global: global } = reply;
    const identity: Identity =
      accessorId === ''
        ? anonymous
        : {
            accessorId,
            name,
            management,
            global,
            policies: reply.Policies ?? [],
            roles: reply.Roles ?? [],
          };
    const expiresMs =
      reply.ExpirationTime === null ? Number.POSITIVE_INFINITY : Date.parse(reply.ExpirationTime);
    this.#cached.set(key, {
      identity,
      untilMs: nowMs + Math.min(this.#options.ttlMs, maxAuthCacheAgeMs),
      expiresMs,
    });
    return identity;
  }
}
