// SPDX-License-Identifier: MPL-2.0
// The machine whose turn it is in a reboot. Drains, heartbeats and the cleanup of dead servers allow for it.

import { type MachineStatus, machineRebootKind, type Node } from '@serai/api';
import { type OperationRow, openOperations, type StateReader } from '#state';

/** What identifies a machine. */
export type MachineRef = Pick<MachineStatus, 'ID' | 'Name' | 'NodeID' | 'ServerID'>;

/** One machine's part of a reboot, as the operation stores it. */
export interface RebootTurn extends MachineRef {
  readonly Phase: 'drain' | 'reboot' | 'recover';
  readonly BootID: string;
  /** The IDs of the allocations that the drain leaves on the node. */
  readonly Staying: readonly string[];
}

/** The message of the drains that a reboot starts. */
export const rebootDrainMessage = 'serai machine reboot';

/** Returns the reboot that is under way. There is at most one. */
export const openReboot = (state: StateReader): OperationRow | undefined =>
  openOperations(state).find(({ Kind }) => Kind === machineRebootKind);

const currentTurn = (state: StateReader): RebootTurn | undefined =>
  (openReboot(state)?.Data as { readonly Turn?: RebootTurn | null } | undefined)?.Turn ?? undefined;

/** Whether the machine with this node ID or server ID was told to reboot, and is expected back. */
export function isRebooting(state: StateReader, id: string): boolean {
  const turn = currentTurn(state);
  return turn?.Phase === 'reboot' && (turn.NodeID === id || turn.ServerID === id);
}

/** Whether a reboot has started a node's latest drain, and no operator has taken it over. */
export const hasRebootDrain = ({ LastDrain }: Node): boolean =>
  LastDrain?.Meta?.['message'] === rebootDrainMessage;

/** Returns the IDs of the allocations that a node's drain leaves in place because the node only reboots. */
export function stayingAllocs(state: StateReader, nodeId: string): ReadonlySet<string> {
  const node = state.node(nodeId);
  return new Set(node && hasRebootDrain(node) ? currentTurn(state)?.Staying : []);
}
