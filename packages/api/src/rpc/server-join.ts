// SPDX-License-Identifier: MPL-2.0
// ServerJoin.*: RPCs between a region's servers, which require a server certificate. Not in Nomad.

import { etcdVersionFields } from '../objects/etcd.ts';
import { betweenServers, here, writesBetweenServers } from '../permissions/access.ts';
import { bool, list, ptr, str, struct } from '../schema.ts';
import { GenericRequest, method, queryOptions, writeMeta, writeRequest } from './method.ts';
import { Join_Claim, Join_Rejoin, Pki_Renew } from './pki.ts';

/**
 * RPC with which a joining server fetches the key encryption keys (sealing keys) that unlock everything encrypted in
 * the cluster state. Keys is '' if Vault holds them.
 */
export const ServerJoin_SealingKeys = method('ServerJoin.SealingKeys', here(betweenServers), {
  request: GenericRequest,
  reply: struct('SealingKeysResponse', { Keys: str }),
});

/** Holds a part of the state. PeerURL: `https://host:port`. */
const StateMember = struct('StateMember', { Name: str, PeerURL: str });
/**
 * RPC with which a joining or returning server fetches the gossip keys (primary first), the gossip addresses
 * (`host:port`), and the current etcd members, or null if the responding server does not know them.
 */
export const ServerJoin_Welcome = method('ServerJoin.Welcome', here(betweenServers), {
  request: GenericRequest,
  reply: struct('WelcomeResponse', { GossipKeys: list(str), Gossip: list(str), State: list(StateMember) }),
});

/**
 * RPC that adds a joining server to the etcd cluster that stores the region's state, and returns the etcd members that
 * it starts with.
 */
export const ServerJoin_State = method('ServerJoin.State', writesBetweenServers, {
  request: struct('JoinStateRequest', { Member: StateMember, EtcdVersions: list(str), ...writeRequest }),
  reply: struct('JoinStateResponse', { Members: list(StateMember), EtcdVersion: str, ...writeMeta }),
});

/** RPC that reports the version of a server's etcd. With Version set, it first restarts etcd with that bundled version. */
export const ServerJoin_Etcd = method('ServerJoin.Etcd', here(betweenServers), {
  request: struct('EtcdVersionRequest', { Version: str, ...queryOptions }),
  reply: struct('EtcdVersionResponse', etcdVersionFields),
});

/** RPC with which a server registers the next secret of its machine token. */
export const ServerJoin_OperatorToken = method('ServerJoin.OperatorToken', writesBetweenServers, {
  request: struct('OperatorTokenRequest', { ServerID: str, Name: str, SecretHash: str, ...writeRequest }),
  reply: struct('OperatorTokenResponse', writeMeta),
});

/** RPC with which a server stores the IP addresses on which it listens, beside the one that it advertises. */
export const ServerJoin_Hosts = method('ServerJoin.Hosts', writesBetweenServers, {
  request: struct('ServerHostsRequest', { ServerID: str, Hosts: list(str), ...writeRequest }),
  reply: struct('ServerHostsResponse', writeMeta),
});

/** RPC with which a server announces the reset of its machine, or withdraws that. It is removed once it has left. */
export const ServerJoin_Reset = method('ServerJoin.Reset', writesBetweenServers, {
  request: struct('ServerResetRequest', { ServerID: str, IsResetting: bool, ...writeRequest }),
  reply: struct('ServerResetResponse', writeMeta),
});

/** Who called the server that passes the call on, as its certificate and connection have proven. */
const callerFields = {
  Caller: struct('PassedCaller', {
    RemoteAddress: str,
    /** The join channel's binding in base64. Empty on other connections. */
    Binding: str,
    ClusterID: str,
    Region: str,
    /** '' : it has no certificate of the region's CA */
    Role: str,
    Holder: str,
  }),
  ...writeRequest,
} as const;

/**
 * RPC with which a server forwards an agent's TLS certificate renewal (`Pki.Renew`) to the leader, along with the
 * original caller's identity.
 */
export const ServerJoin_Renew = method('ServerJoin.Renew', writesBetweenServers, {
  request: struct('PassedRenew', { Request: ptr(Pki_Renew.request), ...callerFields }),
  reply: Pki_Renew.reply,
});
/**
 * RPC with which a server forwards a new machine's request to exchange a join token for a certificate (`Join.Claim`) to
 * the leader.
 */
export const ServerJoin_Claim = method('ServerJoin.Claim', writesBetweenServers, {
  request: struct('PassedClaim', { Request: ptr(Join_Claim.request), ...callerFields }),
  reply: Join_Claim.reply,
});
/**
 * RPC with which a server forwards a machine's request to replace its expired certificate (`Join.Rejoin`) to the
 * leader.
 */
export const ServerJoin_Rejoin = method('ServerJoin.Rejoin', writesBetweenServers, {
  request: struct('PassedRejoin', { Request: ptr(Join_Rejoin.request), ...callerFields }),
  reply: Join_Rejoin.reply,
});

/**
 * RPC with which the leader gives another server the key that replaces all of its gossip keys, or new sealing keys. With
 * both empty, it only checks that the server can be reached.
 */
export const ServerJoin_ReplaceKeys = method('ServerJoin.ReplaceKeys', here(betweenServers), {
  request: struct('ReplaceKeysRequest', { GossipKey: str, SealingKeys: str, ...queryOptions }),
  reply: struct('ReplaceKeysResponse', { Replaced: bool }),
});
