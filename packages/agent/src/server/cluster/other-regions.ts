// SPDX-License-Identifier: MPL-2.0
// Which calls belong to another region, and which of its servers receives them.

import type { ACLToken, RpcMethod } from '@serai/api';
import { AppError, type Metrics, type Random } from '#base';
import { connectionFailure } from '#rpc';
import { replicationSource, type StateReader, type StateStore } from '#state';
import { tokenForSession } from '../authz/session-secret.ts';
import type { CoreOptions } from '../core/options.ts';
import type { Peer, Peers } from './peers.ts';

/** The server that forwards. */
export type Self = Pick<CoreOptions, 'region' | 'serverId'> & { readonly acl?: CoreOptions['acl'] };

interface Dependencies {
  readonly store: StateStore;
  readonly peers: Peers;
  readonly random: Random;
  readonly metrics: Metrics;
}

/** The federated regions, as destinations of calls. */
export class OtherRegions {
  readonly #self: Self;
  readonly #deps: Dependencies;

  constructor(self: Self, dependencies: Dependencies) {
    this.#self = self;
    this.#deps = dependencies;
  }

  /** Returns the authoritative region if the call must go there. */
  authoritativeFor(method: RpcMethod, args: unknown): string | undefined {
    const { acl, region } = this.#self;
    if (!acl?.enabled || !method.access.global) return undefined;
    const state = this.#deps.store.snapshot();
    const authoritative = acl.authoritativeRegion || replicationSource(state)?.Region || region;
    return authoritative !== region && changesGlobalAcl(method, args, state) ? authoritative : undefined;
  }

  /** Prepares a request for another region, replacing a web UI session secret with its token. */
  prepare(args: unknown): Record<string, unknown> {
    const request = args as Record<string, unknown>;
    const { AuthToken: token } = request;
    return typeof token === 'string'
      ? { ...request, AuthToken: tokenForSession(this.#deps.store.snapshot(), token) }
      : request;
  }

  /** Returns the request's region, or undefined if it is this one. */
  namedBy(args: unknown): string | undefined {
    const { Region: region, PassedOn: passedOn = false } = args as { Region?: string; PassedOn?: boolean };
    if (region === undefined || region === this.#self.region) return undefined;
    if (region === '') throw new AppError('invalid', 'missing region for target RPC', { status: 500 });
    // The sender still knows this server under its former region. Forwarding again would loop.
    if (passedOn) throw noPathTo(region, `the contacted server is now in region "${this.#self.region}"`);
    return region;
  }

  /** Calls a random server of the region, trying the next if it is unreachable. */
  async callAnyServerOf<T>(region: string, call: (peer: Peer) => Promise<T>): Promise<T> {
    const { peers, random, metrics } = this.#deps;
    const left = peers.others().filter((peer) => peer.region === region && peer.status === 'alive');
    metrics.incr('nomad.rpc.cross-region');
    for (;;) {
      const [peer] = left.splice(random.int(Math.max(1, left.length)), 1);
      if (!peer) throw new AppError('unavailable', 'No path to region');
      try {
        return await call(peer);
      } catch (error) {
        if (connectionFailure(error) !== 'dial') throw error;
        if (left.length === 0) throw outOfReach(region, error);
      }
    }
  }
}

const noPathTo = (region: string, reason: string, cause?: unknown): AppError =>
  new AppError('unavailable', `No path to region "${region}": ${reason}`, { cause });

const outOfReach = (region: string, cause: unknown): AppError =>
  noPathTo(region, AppError.from(cause).message, cause);

/**
 * Whether an RPC changes ACL objects that are replicated across regions, and must therefore go to the authoritative
 * region.
 */
function changesGlobalAcl({ access }: Pick<RpcMethod, 'access'>, args: unknown, state: StateReader): boolean {
  const {
    Tokens,
    AccessorID = '',
    AccessorIDs,
    AuthMethodName,
  } = args as {
    readonly AccessorID?: string;
    readonly Tokens?: readonly ACLToken[] | null;
    readonly AccessorIDs?: readonly string[] | null;
    readonly AuthMethodName?: string;
  };
  if (access.global === 'by-auth-method')
    return state.get('aclAuthMethods', AuthMethodName ?? '')?.TokenLocality === 'global';
  if (access.global === 'by-token')
    return (
      (Tokens ?? []).some(({ Global }) => Global) ||
      (AccessorIDs ?? [AccessorID]).some((id) => state.get('aclTokens', id)?.Global === true)
    );
  return access.global === 'always';
}
