// SPDX-License-Identifier: MPL-2.0
// Machines: the agents of a region, each a server, a client or both.

import { bool, list, type Static, str, struct } from '../schema.ts';

/** The kind of the operation that `serai machine reboot` starts. */
export const machineRebootKind = 'machine-reboot';

/** The variable in the namespace `default` whose lock `serai machine upgrade` holds. No reboot starts meanwhile. */
export const machineUpgradeLockPath = 'serai/machine-upgrade';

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
