// SPDX-License-Identifier: MPL-2.0
// The calls with which servers find out who reaches an address. Not in Nomad.

import { here, onNode, open } from '../permissions/access.ts';
import { bool, list, map, str, struct } from '../schema.ts';
import { method, queryOptions } from './method.ts';

const amongServers = here({ ...open, callers: ['server'] });

/** Node RPC that connects to TCP addresses without sending data. Each outcome is `open`, `refused` or `silent`. */
export const ClientNetwork_Dial = method('ClientNetwork.Dial', onNode, {
  request: struct('ClientNetworkDialRequest', { Addresses: list(str), ...queryOptions }),
  reply: struct('ClientNetworkDialResponse', { Outcomes: list(str) }),
});

/** RPC that has a server and its nodes, as far as `IDs` names them, connect to TCP addresses. Outcomes are by ID. */
export const Machine_Dial = method('Machine.Dial', amongServers, {
  request: struct('MachineDialRequest', { IDs: list(str), Addresses: list(str), ...queryOptions }),
  reply: struct('MachineDialResponse', { Outcomes: map(list(str)) }),
});

/** RPC that reports whether a server knows a live one by this RPC address, and gets a response there. */
export const Machine_PingServer = method('Machine.PingServer', amongServers, {
  request: struct('MachinePingServerRequest', { Address: str, ...queryOptions }),
  reply: struct('MachinePingServerResponse', { Responds: bool }),
});

/** RPC that returns why the cluster can't use an IP address for a server, and the clients that could not try it. */
export const Machine_CheckAddress = method('Machine.CheckAddress', amongServers, {
  request: struct('MachineCheckAddressRequest', { Host: str, ...queryOptions }),
  reply: struct('MachineCheckAddressResponse', { Obstacles: list(str), Untested: list(str) }),
});
