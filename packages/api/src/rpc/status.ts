// SPDX-License-Identifier: MPL-2.0
// Status.* and Region.*: the leader, peers and known regions.

import { AgentMember } from '../objects/stats.ts';
import { here, itself, open, readsShared, rescues } from '../permissions/access.ts';
import { bool, int, list, map, opt, type Static, str, struct, time, uint } from '../schema.ts';
import { GenericRequest, method, queryMeta, queryOptions } from './method.ts';

/** RPC that checks whether a server responds. */
export const Status_Ping = method('Status.Ping', itself(open), {
  request: GenericRequest,
  reply: struct('Empty', {}),
});
/** Returns the leader's `ip:port`, or "" while there is no leader. */
export const Status_Leader = method('Status.Leader', here(open), { request: GenericRequest, reply: str });
/** RPC that lists the addresses of a region's servers. */
export const Status_Peers = method('Status.Peers', here(open), { request: GenericRequest, reply: list(str) });
/** RPC that lists the servers in the gossip pool. */
export const Status_Members = method('Status.Members', rescues(here(readsShared('node:read'))), {
  request: GenericRequest,
  reply: struct('ServerMembersResponse', {
    ServerName: str,
    ServerRegion: str,
    ServerDC: str,
    Members: list(AgentMember),
  }),
});
/** Reports whether this server holds a connection from a node. */
export const Status_HasNodeConn = method('Status.HasNodeConn', itself({ ...open, callers: ['server'] }), {
  request: struct('NodeSpecificRequest', { NodeID: str, SecretID: str, ...queryOptions }),
  reply: struct('NodeConnQueryResponse', { Connected: bool, Established: time, ...queryMeta }),
});
/** RPC that returns the instance ID of the agent that responds on a node's connection to this server. */
export const Status_NodeInstance = method('Status.NodeInstance', itself({ ...open, callers: ['server'] }), {
  request: struct('NodeInstanceRequest', { NodeID: str, ...queryOptions }),
  reply: struct('NodeInstanceResponse', { Instance: str }),
});
/** RPC that pings the given nodes over their connections to this server, and returns those that respond. */
export const Status_PingNodes = method('Status.PingNodes', itself({ ...open, callers: ['server'] }), {
  request: struct('PingNodesRequest', { NodeIDs: list(str), ...queryOptions }),
  reply: struct('PingNodesResponse', { NodeIDs: list(str) }),
});
/**
 * A problem that a server reports about its own health, which impairs it now (`Stops`) or soon will. Nomad's servers
 * don't report it.
 */
export interface HealthCondition extends Static<typeof HealthCondition> {}
/** A health condition that a server reports about itself. */
export const HealthCondition = struct('Trouble', { Stops: bool, Text: str });
/** RPC with which servers read each other's replication status. */
export const Status_RaftStats = method('Status.RaftStats', itself({ ...open, callers: ['server'] }), {
  request: GenericRequest,
  reply: struct('RaftStats', {
    LastContact: str,
    LastTerm: uint,
    LastIndex: uint,
    /** Its conditions of the kinds `failure` and `pressure`. */
    Troubles: list(HealthCondition),
    /** All its conditions, in the form of a node's attributes. */
    Conditions: opt(map(str)),
    /** On a follower, the time since the leader last responded to its RPCs. */
    LeaderSilence: opt(str),
    /** By server ID, whether its queries keep succeeding or keep failing. */
    Links: opt(map(bool)),
  }),
});
/** RPC that returns a server's build and protocol versions. Of Nomad's releases, only 1.1.x has this method. */
export const Status_Version = method('Status.Version', here(open), {
  request: GenericRequest,
  reply: struct('VersionResponse', { Build: str, Versions: map(int), ...queryMeta }),
});
/** RPC that lists the known regions. */
export const Region_List = method('Region.List', here(open), { request: GenericRequest, reply: list(str) });

/** A server's RPC address and datacenter, as reported to nodes. */
export interface NodeServerInfo extends Static<typeof NodeServerInfo> {}
export const NodeServerInfo = struct('NodeServerInfo', {
  RPCAdvertiseAddr: str,
  RPCMajorVersion: int,
  RPCMinorVersion: int,
  Datacenter: str,
});
