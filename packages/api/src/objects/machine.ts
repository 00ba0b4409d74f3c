// SPDX-License-Identifier: MPL-2.0
// Machines: the agents of a region, each a server, a client or both.

import { bool, list, type Static, str, struct } from '../schema.ts';

/** The kind of the operation that `serai machine reboot` starts. */
export const machineRebootKind = 'machine-reboot';

/** The variable in the namespace `default` whose lock the commands that restart agents hold. No reboot or CA rotation starts meanwhile. */
export const machineLockPath = 'serai/machine-upgrade';

/** One machine of a region. What only its agent knows is empty while that does not respond. */
export const MachineStatus = struct('MachineStatus', {
  /** Its node ID, or else its server ID. */
  ID: str,
  Name: str,
  NodeID: str,
  ServerID: str,
  /** Any of `server`, `client` and `ingress`. */
  Roles: list(str),
  Leader: bool,
  /** `ready`, `ineligible`, `draining`, `rebooting`, `unreachable` or `down`. */
  State: str,
  Version: str,
  /** The commit of the running build. This and the following fields are empty if its agent does not respond. */
  Commit: str,
  /** `kernel`, `requested` by its package manager, or empty. */
  PendingReboot: str,
  BootID: str,
  /** Why `serai machine reboot` can't reboot it, or empty. */
  RebootObstacle: str,
});
export interface MachineStatus extends Static<typeof MachineStatus> {}

/** How operators reach a machine, as `serai machine` commands have found. */
export const MachineContact = struct('MachineContact', {
  /** The ID of its server, or else of its node. */
  ID: str,
  /** Its SSH destination, such as `admin@203.0.113.1`. */
  Destination: str,
  /** For a server, the IP address that the destination led to, or empty. */
  OperatorHost: str,
});
export interface MachineContact extends Static<typeof MachineContact> {}

/** The addresses of one server. */
export const ServerAddresses = struct('ServerAddresses', {
  /** The RPC `host:port` that its peers use. It may be private. */
  Address: str,
  /** The IP address at which an operator has reached its machine, or empty. */
  OperatorHost: str,
  /** The other IP addresses on which it listens. */
  OtherHosts: list(str),
});
export interface ServerAddresses extends Static<typeof ServerAddresses> {}

/** What `serai machine remove` has to do for a machine. */
export const MachineRemovalPlan = struct('MachineRemovalPlan', {
  /** Its node ID, or else its server ID. */
  ID: str,
  Name: str,
  NodeID: str,
  ServerID: str,
  /** Its SSH destination, or empty. */
  Destination: str,
  /** `running`, `down` or `removed`. */
  State: str,
  HasIngress: bool,
  /** Why the cluster can't spare it now, or empty. */
  Obstacle: str,
  /** What its removal does to the cluster, one line each. */
  Effects: list(str),
  /** The volumes, as `<namespace>/<name>`, whose data no other machine has. */
  OnlyCopies: list(str),
});
export interface MachineRemovalPlan extends Static<typeof MachineRemovalPlan> {}
