// SPDX-License-Identifier: MPL-2.0
// Network.*: how nodes join and follow the cluster network, and what operators read and set.

import { EgressDenial, EgressView } from '../objects/egress.ts';
import {
  NetworkCursor,
  NetworkDelta,
  NetworkExplanation,
  NetworkPath,
  NetworkSettingsChange,
  NetworkStatus,
  NetworkTrial,
} from '../objects/network.ts';
import {
  atLeader,
  betweenServers,
  clientOnly,
  onNode,
  readsObject,
  readsShared,
  repeatable,
  writes,
} from '../permissions/access.ts';
import { bool, int, list, opt, ptr, str, struct } from '../schema.ts';
import {
  GenericRequest,
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  writeMeta,
  writeRequest,
} from './method.ts';

const ownNode = ({ NodeID }: { readonly NodeID: string }): readonly string[] => [NodeID];
const nodeWrite = repeatable(clientOnly('write'));

/** RPC that returns the nodes of the cluster network and the links between them. */
export const Network_Status = method('Network.Status', readsShared('node:read', 'list'), {
  request: GenericRequest,
  reply: struct('NetworkStatusResponse', { Status: NetworkStatus, ...queryMeta }),
});
/** RPC that explains whether an allocation can connect to a name or address in the cluster network. */
export const Network_Explain = method('Network.Explain', readsObject('read-job'), {
  request: struct('NetworkExplainRequest', {
    AllocID: str,
    Target: str,
    /** Set by a server for the one that holds the node's connection, which returns `Trial`. Both check the token. */
    ViaNodeID: opt(str),
    ...queryOptions,
  }),
  reply: struct('NetworkExplainResponse', {
    Explanation: NetworkExplanation,
    Trial: opt(NetworkTrial),
    ...queryMeta,
  }),
});
/** Node RPC that resolves a name as an allocation's task does, and opens TCP connections from its network without sending data. */
export const ClientNetwork_Try = method('ClientNetwork.Try', onNode, {
  request: struct('ClientNetworkTryRequest', {
    AllocID: str,
    Host: str,
    /** 0 to only resolve the name. */
    Port: int,
    /** The only address of `Host` that may be connected to. '' allows any, with `IsExec`. */
    Expected: str,
    /** The instances behind that address, which are connected to as well. */
    Instances: list(str),
    /** Whether this goes beyond a service's own port, and so counts as remote execution. */
    IsExec: bool,
    ...queryOptions,
  }),
  reply: struct('ClientNetworkTryResponse', { Trial: opt(NetworkTrial) }),
});
/** RPC that sets the cluster network's address range, or makes its nodes replace their keys. */
export const Network_Configure = method('Network.Configure', writes('operator:write', 'none'), {
  request: struct('NetworkConfigureRequest', { Change: NetworkSettingsChange, ...writeRequest }),
  reply: GenericResponse,
});

const join = {
  request: struct('NetworkJoinRequest', {
    NodeID: str,
    PublicKey: str,
    Endpoints: list(str),
    /** The networks that the node has routes to, which the range must avoid. */
    Routes: list(str),
    /** The IP addresses at which the node reaches the servers, which the range must avoid too. */
    Servers: list(str),
    ...writeRequest,
  }),
  reply: GenericResponse,
  actsFor: ownNode,
};
/** RPC with which a node gets an address block in the cluster network, and publishes its key and endpoints. */
export const Network_Join = method('Network.Join', nodeWrite, join);
/** Like `Network.Join`, for the node of a server's agent. A relay sees plaintext, so a client can't become one. */
export const Network_JoinAsRelay = method('Network.JoinAsRelay', { ...nodeWrite, callers: ['server'] }, join);
/** RPC with which a node gets the cluster network address of one of its allocations. */
export const Network_Attach = method('Network.Attach', nodeWrite, {
  request: struct('NetworkAttachRequest', {
    NodeID: str,
    AllocID: str,
    /** The allocation's service names and aliases, interpolated. */
    ServiceNames: list(str),
    Aliases: list(str),
    /** The addresses that still have an interface on the node. */
    Held: list(str),
    ...writeRequest,
  }),
  reply: struct('NetworkAttachResponse', { Address: str, ...writeMeta }),
  actsFor: ownNode,
});
/** Blocking query RPC with which a node follows the peers and addresses that it needs. */
export const Network_GetChanges = method('Network.GetChanges', clientOnly('read'), {
  request: struct('NetworkChangesRequest', { NodeID: str, Cursor: NetworkCursor, ...queryOptions }),
  reply: struct('NetworkChangesResponse', { Delta: NetworkDelta, ...queryMeta }),
  actsFor: ownNode,
});
/** RPC with which a client waits until no node opens new connections to the names of a stopping allocation. */
export const Network_AwaitDrained = method('Network.AwaitDrained', clientOnly('read'), {
  request: struct('NetworkDrainRequest', { NodeID: str, AllocID: str, ...queryOptions }),
  reply: struct('NetworkDrainResponse', {
    /** Whether no other instance could take its callers. The reply then comes at once. */
    IsLast: bool,
    /** Whether every server has heard from its nodes. */
    Confirmed: bool,
    ...queryMeta,
  }),
  actsFor: ownNode,
});
const NetworkAppliedResponse = struct('NetworkAppliedResponse', {
  /** The awaited nodes that have applied the changes. */
  NodeIDs: list(str),
  ...queryMeta,
});
/** RPC with which a client waits up to a second until some nodes admit the address of a starting allocation. */
export const Network_AwaitKnown = method('Network.AwaitKnown', clientOnly('read'), {
  request: struct('NetworkKnownRequest', { NodeID: str, AllocID: str, NodeIDs: list(str), ...queryOptions }),
  reply: NetworkAppliedResponse,
  actsFor: ownNode,
});
/** RPC with which a server waits until the nodes that follow another one have applied a namespace's changes. */
export const Network_AwaitApplied = method(
  'Network.AwaitApplied',
  { ...betweenServers, audit: 'none' },
  {
    request: struct('NetworkAppliedRequest', {
      Topic: str,
      /** If set, it waits only for these, and only briefly. */
      NodeIDs: list(str),
      ...queryOptions,
    }),
    reply: NetworkAppliedResponse,
  },
);
/** RPC with which a node reports how it reaches its peers. */
export const Network_Report = method('Network.Report', nodeWrite, {
  request: struct('NetworkReportRequest', { NodeID: str, Paths: list(NetworkPath), ...writeRequest }),
  reply: GenericResponse,
  actsFor: ownNode,
});
/** Blocking query RPC with which a node follows its namespaces' outbound rules. `View` is null if `Digest` is current. */
export const Network_GetEgress = method('Network.GetEgress', clientOnly('read'), {
  request: struct('NetworkEgressRequest', { NodeID: str, Digest: str, ...queryOptions }),
  reply: struct('NetworkEgressResponse', { View: ptr(EgressView), Digest: str, ...queryMeta }),
  actsFor: ownNode,
});
/** RPC with which a node tells the leader all that its outbound rules have recently denied. */
export const Network_ReportDenials = method('Network.ReportDenials', nodeWrite, {
  request: struct('NetworkReportDenialsRequest', {
    NodeID: str,
    Denials: list(EgressDenial),
    ...writeRequest,
  }),
  reply: GenericResponse,
  actsFor: ownNode,
});
/** RPC that returns the destinations that were recently denied to an allocation's group, and still are. */
export const Network_Denials = method('Network.Denials', atLeader(readsObject('read-job')), {
  request: struct('NetworkDenialsRequest', { AllocID: str, ...queryOptions }),
  reply: struct('NetworkDenialsResponse', { Denials: list(EgressDenial), ...queryMeta }),
});
