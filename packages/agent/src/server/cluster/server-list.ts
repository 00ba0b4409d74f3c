// SPDX-License-Identifier: MPL-2.0
// The servers of this region as operators see them, and taking one away that is gone for good.

import type { MemberStatus } from '#gossip';
import type { CoreContext } from '../core/context.ts';
import type { ClusterContext } from './context.ts';
import type { Peer } from './peers.ts';

type Context = CoreContext & Pick<ClusterContext, 'servers' | 'stateMembers'>;

export interface ServerEntry {
  readonly id: string;
  /** `<name>.<region>` */
  readonly name: string;
  /** `ip:port` of its RPC */
  readonly address: string;
  readonly status: MemberStatus;
  readonly build: string;
  readonly leads: boolean;
  /** undefined: this server */
  readonly peer: Peer | undefined;
}

/** This one first. Those that failed are among them until they are removed. */
export function serverEntries(context: Context): ServerEntry[] {
  const { options, servers } = context;
  const own: ServerEntry = {
    id: options.serverId,
    name: `${options.name}.${options.region}`,
    address: context.rpcAddress(),
    status: 'alive',
    build: options.version.nomad,
    leads: context.isLeader(),
    peer: undefined,
  };
  const leader = context.isLeader() ? undefined : servers.contact.known?.id;
  const others = servers.members.map((peer) => ({ ...peer, leads: peer.id === leader, peer }));
  return [own, ...others];
}

/** Its place in the state goes first: as long as it has one, it counts for the majority. */
export async function removeServer(context: Context, peer: Peer): Promise<void> {
  const removed = (await context.stateMembers?.remove(peer.id)) ?? false;
  await context.servers.forget(peer.name);
  context.log.info('server removed', { server: peer.name, id: peer.id, held_state: removed });
}
