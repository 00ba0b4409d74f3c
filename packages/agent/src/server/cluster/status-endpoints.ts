// SPDX-License-Identifier: MPL-2.0
// Status.* and Region.*: leader, peers, members and regions.

import {
  type AgentMember,
  make,
  NodeMeta_Read,
  Region_List,
  Status_HasNodeConn,
  Status_Leader,
  Status_Members,
  Status_NodeInstance,
  Status_Peers,
  Status_Ping,
  Status_RaftStats,
  Status_Version,
  zeroTime,
} from '@serai/api';
import { isHolderRevoked } from '#state';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import type { ClusterContext } from './context.ts';
import { toAgentMember } from './gossip-view.ts';
import { raftStats, selfMember, serverAddresses } from './self.ts';

/** Returns the RPC endpoints that report the leader, peers, members and regions. */
export function statusEndpoints(context: ClusterContext): readonly Endpoint[] {
  const { options } = context;
  return [
    endpoint(Status_Ping, () => ({})),
    endpoint(Status_Leader, () =>
      context.isLeader() ? context.rpcAddress() : (context.servers.contact.known?.address ?? ''),
    ),
    endpoint(Status_Peers, () => serverAddresses(context)),
    endpoint(Status_Members, () => ({
      ServerName: options.name,
      ServerRegion: options.region,
      ServerDC: options.datacenter,
      Members: listedMembers(context),
    })),
    endpoint(Status_HasNodeConn, (args) => {
      const established = context.nodes.established(args.NodeID);
      return {
        Connected: established !== undefined,
        Established: established ?? zeroTime,
        ...queryMetaAt(context.store.index),
      };
    }),
    endpoint(Status_NodeInstance, async ({ NodeID }, { signal }) => {
      const args = make(NodeMeta_Read.request, { NodeID });
      const { Instance } = await context.nodes.callNode(NodeID, NodeMeta_Read, args, { signal });
      return { Instance };
    }),
    endpoint(Status_RaftStats, () => {
      context.serverReports.onAsked();
      return raftStats(context);
    }),
    endpoint(Status_Version, () => ({
      Build: options.version.nomad,
      Versions: null,
      ...queryMetaAt(context.store.index),
    })),
    endpoint(Region_List, () => context.servers.regions),
  ];
}

/** Lists the gossip members. A revoked server is listed as having left, although it may still be gossiping. */
function listedMembers(context: ClusterContext): AgentMember[] {
  const state = context.store.snapshot();
  const members = context.gossip?.membership.members().map(toAgentMember) ?? [selfMember(context)];
  return members.map((member) =>
    isHolderRevoked(state, 'server', member.Tags?.['id'] ?? '') ? { ...member, Status: 'left' } : member,
  );
}
