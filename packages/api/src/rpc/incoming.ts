// SPDX-License-Identifier: MPL-2.0
// Network.*: who may connect to a cluster's machines. Not in Nomad.

import { MachinePorts } from '../objects/incoming.ts';
import { manages } from '../permissions/access.ts';
import { bool, list, str, struct } from '../schema.ts';
import { GenericRequest, method, queryMeta, writeMeta, writeRequest } from './method.ts';
import { auditsAgents } from './posture.ts';

const IncomingChangeResponse = struct('NetworkIncomingChangeResponse', {
  /** The nodes that ignore the change, because they run Nomad or the previous release. */
  IgnoredBy: list(str),
  ...writeMeta,
});

/** RPC that asks each machine which of its ports the internet can reach, and why. */
export const Network_Ports = method('Network.Ports', auditsAgents, {
  request: GenericRequest,
  reply: struct('NetworkPortsResponse', { Ports: MachinePorts, ...queryMeta }),
});
/** RPC that opens ports of a job to everyone, or closes them again. */
export const Network_OpenPorts = method('Network.OpenPorts', manages, {
  request: struct('NetworkOpenPortsRequest', { JobID: str, Labels: list(str), Open: bool, ...writeRequest }),
  reply: IncomingChangeResponse,
});
/** RPC that limits the API of all machines to some networks. It refuses a list that excludes its caller. */
export const Network_LimitAPI = method('Network.LimitAPI', manages, {
  request: struct('NetworkLimitAPIRequest', { AllowFrom: list(str), ...writeRequest }),
  reply: IncomingChangeResponse,
});
