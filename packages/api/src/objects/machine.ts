// SPDX-License-Identifier: MPL-2.0
// Machines: the agents of a region, each a server, a client or both.

/** The kind of the operation that `serai machine reboot` starts. */
export const machineRebootKind = 'machine-reboot';

/** The variable in the namespace `default` whose lock `serai machine upgrade` holds. No reboot starts meanwhile. */
export const machineUpgradeLockPath = 'serai/machine-upgrade';
