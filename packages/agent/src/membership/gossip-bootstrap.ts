// SPDX-License-Identifier: MPL-2.0
// Bootstraps gossip for a server that joined with a token. It knows one address and has a certificate, with which it
// fetches the gossip keys and addresses.

import { make, ServerJoin_Welcome } from '@serai/api';
import { AppError, type Clock, type Logger } from '#base';
import { GossipKey, Keyring, KeyringFile } from '#gossip';
import type { RpcCaller } from '#rpc';

/** The services needed to fetch the gossip keys from another server. */
interface GossipBootstrapDependencies {
  readonly callerTo: (address: string) => RpcCaller;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Timeout in milliseconds for one server's response to a server that is joining. After it, the request fails. */
const requestTimeoutMs = 10_000;
/** Delay between rounds of requests, in milliseconds. */
const retryMs = 1_000;

/**
 * Fetches the gossip keys from another server and stores them in the keyring file. Returns the `host:port` of members
 * to join.
 */
export async function bootstrapGossip(
  of: { readonly region: string; readonly servers: readonly string[]; readonly keyringFile: string },
  { callerTo, clock, log }: GossipBootstrapDependencies,
  signal: AbortSignal,
): Promise<readonly string[]> {
  for (;;) {
    for (const server of of.servers) {
      signal.throwIfAborted();
      try {
        const args = make(ServerJoin_Welcome.request, { Region: of.region });
        const reply = await callerTo(server).call(ServerJoin_Welcome, args, {
          signal,
          timeoutMs: requestTimeoutMs,
        });
        const keys = (reply.GossipKeys ?? []).map((key) => GossipKey.fromText(key));
        if (keys.length === 0) throw new AppError('unavailable', 'it has no gossip keys');
        await KeyringFile.create(of.keyringFile, new Keyring(keys));
        return reply.Gossip ?? [];
      } catch (error) {
        const { code, message } = AppError.from(error);
        if (code === 'denied') throw error;
        log.warn('failed to fetch the gossip keys from a server', { server, reason: message });
      }
    }
    await clock.sleep(retryMs, signal);
  }
}
