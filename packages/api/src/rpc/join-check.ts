// SPDX-License-Identifier: MPL-2.0
// The calls with which a machine tests its connections before it joins. They run on the join channel, at the server that
// receives them, and need a join token without using it up. Not in Nomad.

import { here, openWrites } from '../permissions/access.ts';
import { bool, int, list, opt, str, struct } from '../schema.ts';
import { method, writeRequest } from './method.ts';

const withToken = { TokenID: str, Secret: str, ...writeRequest } as const;

/** A server's advertised ports, each as `host:port`, or '' if it can't be tested. */
const ServerPorts = struct('ServerPorts', { RPC: str, Gossip: str, Etcd: str });

/** RPC that returns the ports that a joining machine must reach. A client learns only the RPC addresses. */
export const Join_Check = method('Join.Check', here(openWrites), {
  request: struct('JoinCheckRequest', {
    /** The IP address at which the caller reached this server. */
    Address: str,
    EtcdVersions: list(str),
    /** Whether the machine is to serve the ingress. */
    Ingress: opt(bool),
    ...withToken,
  }),
  reply: struct('JoinCheckResponse', {
    Self: ServerPorts,
    /** For a joining server, only those that respond to this one. */
    Others: list(ServerPorts),
    /** Why a server with these etcd versions can't join, or ''. */
    Obstacle: str,
    /** Whether `Join.Advertise` would accept the address. */
    CanAdvertise: bool,
  }),
});

/**
 * RPC that has a server send a nonce to ports of the address that the call comes from. It replies before it connects,
 * so only the owner of a port learns whether that is open.
 */
export const Join_DialBack = method('Join.DialBack', here(openWrites), {
  request: struct('JoinDialBackRequest', {
    TCP: list(int),
    UDP: list(int),
    /** The caller's IP address before any NAT. Nothing is sent to it. */
    Own: str,
    ...withToken,
  }),
  reply: struct('JoinDialBackResponse', {
    Address: str,
    Nonce: str,
    /** The server's address on its route to `Own`, or '' if it has no route. */
    Source: str,
  }),
});

/** RPC that has a cluster's only machine replace the address that it guessed with the one that was called, and restart. */
export const Join_Advertise = method('Join.Advertise', here(openWrites), {
  request: struct('JoinAdvertiseRequest', { Address: str, ...withToken }),
  reply: struct('JoinAdvertiseResponse', {}),
});

/** RPC with which a server asks for its turn to join. It has the turn if both fields of the reply are empty. */
export const Join_Turn = method('Join.Turn', here(openWrites), {
  request: struct('JoinTurnRequest', { NodeName: str, ...withToken }),
  reply: struct('JoinTurnResponse', {
    /** The RPC address to ask instead. */
    Leader: str,
    /** The name of the server that is joining now. */
    WaitFor: str,
  }),
});
