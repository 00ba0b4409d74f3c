// SPDX-License-Identifier: MPL-2.0
// Who may connect to a cluster's machines. Not in Nomad.

import { bool, int, list, type Static, str, struct } from '../schema.ts';

/** What a node needs to know to close its ports. The servers send it once all of them are upgraded. */
export const IncomingRules = struct('IncomingRules', {
  /** The networks that may reach the API, besides the cluster's machines. Empty for all. */
  APIAllowFrom: list(str),
  /** The node's ports that an operator has opened to everyone. */
  OpenPorts: list(int),
});
export interface IncomingRules extends Static<typeof IncomingRules> {}

/** The ports of a job that are open to everyone, even if they are dynamic or a host's firewall blocks them. */
export const OpenPorts = struct('OpenPorts', {
  Namespace: str,
  JobID: str,
  Labels: list(str),
  /** The numbers that the static ones had when they were opened. With another number, a port is not open. */
  Static: list(struct('OpenStaticPort', { Label: str, Value: int })),
});
export interface OpenPorts extends Static<typeof OpenPorts> {}

/** A request to open ports of a job, or to close them again. Without labels, it closes all. */
export const OpenPortsChange = struct('OpenPortsChange', { Labels: list(str), Open: bool });

/** A request to limit the API to some networks. An empty list lifts the limit. */
export const ApiLimit = struct('ApiLimit', { AllowFrom: list(str) });

/** A port on which a machine accepts connections from other machines, unless a rule prevents that. */
export const MachinePort = struct('MachinePort', {
  Port: int,
  /** `tcp` or `udp` */
  Protocol: str,
  /** Empty for all of the machine's addresses, and `0.0.0.0` if it listens only on those of IPv4. */
  Address: str,
  /** What accepts the connections, such as `API`, `job default/web, port http` or `another program`. */
  Service: str,
  /** Whether any address on the internet can connect, as far as the machine itself decides. */
  IsPublic: bool,
  Reason: str,
});
export interface MachinePort extends Static<typeof MachinePort> {}

/** The ports of a region's machines. */
export const MachinePorts = struct('MachinePorts', {
  APIAllowFrom: list(str),
  Machines: list(struct('PortsOfMachine', { Name: str, Ports: list(MachinePort) })),
  /** The machines whose ports are not known, and why. */
  Missing: list(struct('MissingMachine', { Name: str, Error: str })),
});
export interface MachinePorts extends Static<typeof MachinePorts> {}
