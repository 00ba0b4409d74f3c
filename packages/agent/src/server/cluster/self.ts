// SPDX-License-Identifier: MPL-2.0
// Status information about this server.

import {
  type AgentMember,
  conditionAttributes,
  formatDuration,
  millisecond,
  type ReplyOf,
  type Status_RaftStats,
} from '@serai/api';
import { lastLeader } from '#state';
import type { CoreContext } from '../core/context.ts';
import type { ClusterContext } from './context.ts';
import { toAgentMember } from './gossip-view.ts';

type Context = CoreContext & Pick<ClusterContext, 'selfCheck' | 'gossip' | 'servers'>;

/** Returns the RPC addresses of the region's live servers, starting with this one. */
export function serverAddresses(context: Context): string[] {
  return [context.rpcAddress(), ...context.servers.livePeers.map(({ address }) => address)];
}

/** Returns this server's last leader contact, index and health conditions as a Status.RaftStats response. */
export async function raftStats(
  context: Context & Pick<ClusterContext, 'serverReports'>,
): Promise<ReplyOf<typeof Status_RaftStats>> {
  const { contact } = context.servers;
  const silence = await contact.freshSilenceMs();
  return {
    LastContact: silence === undefined ? 'never' : formatDuration(Math.round(silence) * millisecond),
    LastTerm: lastLeader(context.store.snapshot())?.Term ?? 1,
    LastIndex: context.store.index,
    Troubles: [...context.selfCheck.conditions],
    Conditions: conditionAttributes(context.conditions.list),
    LeaderSilence: formatDuration(Math.round(contact.rpcSilenceMs) * millisecond),
    Links: context.serverReports.links,
  };
}

/** Returns this server's entry in the member list, with the tags that Nomad's servers gossip. */
export function selfMember(context: Context): AgentMember {
  const { options, gossip } = context;
  if (gossip) return toAgentMember(gossip.membership.self());
  return {
    Name: `${options.name}.${options.region}`,
    Addr: options.serfAdvertise.host,
    Port: options.serfAdvertise.port,
    Tags: {
      role: 'nomad',
      region: options.region,
      dc: options.datacenter,
      id: options.serverId,
      build: options.version.nomad,
      serai: options.version.serai,
      rpc_addr: options.rpcAdvertise.host,
      port: context.rpcAddress().split(':').at(-1) ?? '',
      vsn: '1',
      bootstrap: '1',
    },
    Status: 'alive',
    ProtocolMin: 1,
    ProtocolMax: 5,
    ProtocolCur: 2,
    DelegateMin: 2,
    DelegateMax: 5,
    DelegateCur: 4,
  };
}
