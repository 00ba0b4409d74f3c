// SPDX-License-Identifier: MPL-2.0
// Lists and removes the servers of this region.

import type { MemberStatus } from '#gossip';
import type { CoreContext } from '../core/context.ts';
import type { ClusterContext } from './context.ts';
import type { Peer } from './peers.ts';

type Context = CoreContext & Pick<ClusterContext, 'servers' | 'stateMembers'>;

/** One entry in the list of this region's servers: its ID, name, address, gossip status and whether it leads. */
export interface ServerEntry {
  readonly id: string;
  /** `<name>.<region>` */
  readonly name: string;
  /** RPC address, as `ip:port`. */
  readonly address: string;
  readonly status: MemberStatus;
  readonly build: string;
  readonly leads: boolean;
  /** Undefined for this server. */
  readonly peer: Peer | undefined;
}

/** Lists the region's live and failed servers, starting with this one. */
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

/** Removes a server from etcd, where it counts toward the quorum, and then from gossip. */
export async function removeServer(context: Context, peer: Peer): Promise<void> {
  const removed = (await context.stateMembers?.remove(peer.id)) ?? false;
  await context.servers.forget(peer.name);
  context.log.info('server removed', { server: peer.name, id: peer.id, held_state: removed });
}
