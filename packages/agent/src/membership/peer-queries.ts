// SPDX-License-Identifier: MPL-2.0
// Fetches what a returning server needs from the others: the gossip keys, which may have changed, and the etcd members.
// It uses RPC with certificates, since gossip does not work without the keys.

import { make, type ReplyOf, ServerJoin_Welcome } from '@serai/api';
import type { Clock, Logger, Metrics } from '#base';
import { GossipKey, Keyring } from '#gossip';
import type { TlsStore } from '#pki';
import { ServerCalls } from '#server';

/**
 * Timeout in milliseconds for a server to respond to a request for the gossip keys or the etcd members. After it, only
 * the other servers' responses count.
 */
const requestTimeoutMs = 10_000;

/** The services needed to query other servers over RPC. */
interface PeerQueryDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly tls: TlsStore;
}

interface Servers {
  readonly region: string;
  /** RPC addresses, as `host:port`. */
  readonly addresses: readonly string[];
}

type Welcome = ReplyOf<typeof ServerJoin_Welcome>;
/** The members of a region's etcd cluster, as a server reports them. */
export type EtcdMemberList = NonNullable<Welcome['State']>;

/** Fetches the gossip keyring from the first server that provides it. Returns undefined if none does. */
export async function fetchKeyring(
  servers: Servers,
  deps: PeerQueryDependencies,
  signal: AbortSignal,
): Promise<Keyring | undefined> {
  const keys = await firstResponse(servers, deps, { signal, pick: ({ GossipKeys }) => GossipKeys });
  return keys && new Keyring(keys.map((key) => GossipKey.fromText(key)));
}

/** Fetches the current etcd members from the first server that knows them. Returns undefined if none does. */
export async function fetchEtcdMembers(
  servers: Servers,
  deps: PeerQueryDependencies,
  signal: AbortSignal,
): Promise<EtcdMemberList | undefined> {
  return await firstResponse(servers, deps, { signal, pick: ({ State }) => State });
}

/** Queries all servers concurrently, since some may be down. */
async function firstResponse<T>(
  { region, addresses }: Servers,
  deps: PeerQueryDependencies,
  { signal, pick }: { readonly signal: AbortSignal; readonly pick: (reply: Welcome) => readonly T[] | null },
): Promise<readonly T[] | undefined> {
  const { tls, log } = deps;
  // Without verified names, neither side knows that the other is a server.
  if (tls.rpc === 'off' || !tls.current?.rules.verifyServerHostname) return undefined;
  const calls = new ServerCalls({}, deps);
  const ask = async (address: string): Promise<readonly T[]> => {
    const args = make(ServerJoin_Welcome.request, { Region: region });
    const caller = calls.to({ region, address });
    const found = pick(await caller.call(ServerJoin_Welcome, args, { signal, timeoutMs: requestTimeoutMs }));
    if (!found || found.length === 0) throw new Error('empty response');
    return found;
  };
  try {
    return await Promise.any(addresses.map(ask));
  } catch (error) {
    signal.throwIfAborted();
    log.debug('no other server responded', { servers: addresses.length, error });
    return undefined;
  } finally {
    await calls.stop();
  }
}
