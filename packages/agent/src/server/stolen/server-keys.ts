// SPDX-License-Identifier: MPL-2.0
// Replaces the keys that every server stores outside the state. They travel over mTLS, never under the old key.

import {
  make,
  Pki_ReplaceGossipKey,
  Pki_ReplaceSealingKey,
  ServerJoin_ReplaceKeys,
  zeroTime,
} from '@serai/api';
import { AppError, Secret } from '#base';
import { GossipKey } from '#gossip';
import { installSealingKeys, maxSealingKeys } from '#secrets';
import { isHolderRevoked, recordNewGossipKey } from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { sealingKeyAdvice } from '../keyring/sealing-key-advice.ts';
import { mustBeServer } from '../pki/endpoints/server-join-endpoints.ts';
import type { StolenContext } from './context.ts';

/** Timeout in milliseconds for giving one server its new keys. After it, the replacement fails. */
const replaceTimeoutMs = 10_000;
const sealingKeyBytes = 32;

interface Keys {
  readonly GossipKey: string;
  readonly SealingKeys: string;
}
type KeysContext = CoreContext & Pick<StolenContext, 'gossip' | 'keyring' | 'servers' | 'calls'>;

const none: Keys = { GossipKey: '', SealingKeys: '' };

/** Returns the RPC endpoints that replace the gossip and sealing keys, and that receive new keys from the leader. */
export function serverKeyEndpoints(context: StolenContext): readonly Endpoint[] {
  return [
    endpoint(Pki_ReplaceGossipKey, async (_, { signal }) => {
      const Servers = await replaceGossipKey(context, signal);
      const nowNs = context.clock.nowNs();
      const { index } = await context.writes.write('gossip key rotation', (tx) =>
        recordNewGossipKey(tx, nowNs),
      );
      return { Servers, Index: index };
    }),
    endpoint(Pki_ReplaceSealingKey, async (_, { signal }) => {
      const { wrapping } = context.keyring.options;
      if (wrapping.kind !== 'file')
        throw new AppError('invalid', `the sealing key is not in a file: ${sealingKeyAdvice(wrapping)}`);
      requireAllServers(context);
      await addSealingKey(context, signal);
      return { Index: context.store.index };
    }),
    endpoint(ServerJoin_ReplaceKeys, async (args, rpc) => {
      mustBeServer(context, rpc);
      await install(context, args);
      return { Replaced: true };
    }),
  ];
}

async function install({ gossip, keyring, log }: KeysContext, keys: Keys): Promise<void> {
  if (keys.GossipKey !== '') {
    await gossip?.replaceKeys(new Secret(keys.GossipKey));
    log.info('gossip key replaced');
  }
  if (keys.SealingKeys === '') return;
  const { wrapping } = keyring.options;
  if (wrapping.kind !== 'file')
    throw new AppError('unsupported', 'this server does not keep its sealing key in a file', {
      reason: 'sealing-key-external',
    });
  await installSealingKeys(wrapping.path, keys.SealingKeys);
  log.warn('sealing key replaced: back it up', { path: wrapping.path });
}

/** Gives keys to this server and to the others that run and are not revoked, once all of them respond. Returns their number. */
async function distribute(context: KeysContext, keys: Keys, signal: AbortSignal): Promise<number> {
  if (!context.verifyNames())
    throw new AppError('unsupported', 'the servers do not verify each other with TLS');
  const peers = context.servers.livePeers;
  for (const sent of [none, keys])
    await Promise.all(
      peers.map((peer) =>
        context.calls
          .to(peer)
          .call(
            ServerJoin_ReplaceKeys,
            make(ServerJoin_ReplaceKeys.request, { ...sent, Region: peer.region }),
            { signal, timeoutMs: replaceTimeoutMs },
          )
          .catch((cause: unknown) => {
            const { message, reasonCode: reason } = AppError.from(cause);
            throw new AppError('conflict', `server ${peer.name} did not take the new key: ${message}`, {
              reason,
              cause,
            });
          }),
      ),
    );
  await install(context, keys);
  return peers.length + 1;
}

/**
 * Makes a new key the only gossip key of all servers, and returns their number. One that is offline fetches it later.
 * @throws AppError `unsupported` if the pool has members that are not servers of this region
 */
export async function replaceGossipKey(context: KeysContext, signal: AbortSignal): Promise<number> {
  const { gossip, servers, random } = context;
  if (!gossip) throw new AppError('unsupported', 'gossip is disabled on this server');
  const known = new Set([gossip.membership.self(), ...servers.livePeers].map(({ name }) => name));
  const state = context.store.snapshot();
  const other = gossip.membership
    .members()
    .find(
      ({ name, status, tags }) =>
        status === 'alive' && !known.has(name) && !isHolderRevoked(state, 'server', tags['id'] ?? ''),
    );
  if (other) throw new AppError('unsupported', `gossip member ${other.name} is not a server of this region`);

  return await distribute(context, { ...none, GossipKey: GossipKey.generate(random).text.reveal() }, signal);
}

/** Gossip doesn't list a server that has left or has been away for long, although it may return. */
function requireAllServers({ store, servers, options }: StolenContext): void {
  const running = [options.serverId, ...servers.livePeers.map(({ id }) => id)];
  const away = store
    .snapshot()
    .list('pkiHolders')
    .find(
      ({ Role, Revoked, Holder }) => Role === 'server' && Revoked === zeroTime && !running.includes(Holder),
    );
  if (away)
    throw new AppError(
      'conflict',
      `server ${away.NodeName || away.Holder} is down and would miss the new sealing key: start it, or, if it is gone for good, run "serai cert revoke ${away.ID}"`,
    );
}

/** Puts a new key first in the sealing key file of all servers. The old ones stay, for earlier snapshots. */
export async function addSealingKey(context: StolenContext, signal: AbortSignal): Promise<void> {
  const { servers, keyring, random } = context;
  const away = servers.members.find(({ status }) => status === 'failed');
  if (away)
    throw new AppError(
      'conflict',
      `server ${away.name} is down and would miss the new sealing key: start it, or remove it`,
    );

  await keyring.changeSealingKeys(async (old) => {
    if (old.trim().split('\n').length >= maxSealingKeys)
      throw new AppError(
        'limit',
        `sealing.key has ${maxSealingKeys} keys already: back it up, and keep only its first line on each server`,
      );
    // Every server must have the key before any can wrap with it.
    const key = Buffer.from(random.bytes(sealingKeyBytes)).toString('base64');
    for (const SealingKeys of [`${old}\n${key}`, `${key}\n${old}`])
      await distribute(context, { ...none, SealingKeys }, signal);
  });
}
