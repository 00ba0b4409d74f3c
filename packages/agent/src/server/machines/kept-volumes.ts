// SPDX-License-Identifier: MPL-2.0
// Gives a node the dynamic host volumes that its machine kept through "serai reset".

import type { HostVolume, KeptHostVolume, Node, Static } from '@serai/api';
import { allowsPool, isBeingDeleted } from '#model';
import {
  isHolderRevoked,
  markVolumeDeletion,
  putHostVolume,
  type StateReader,
  type Tx,
  updateBackupSource,
} from '#state';

type KeptVolume = Static<typeof KeptHostVolume>;

/**
 * Moves registered volumes to a node that may have them, and returns the IDs of those that it owns now. A node never
 * registers a volume, because that would draw a namespace's jobs to it.
 */
export function adoptVolumes(tx: Tx, node: Node, kept: readonly KeptVolume[], nowNs: number): string[] {
  const own = new Map(tx.byIndex('hostVolumes', 'node', node.ID).map(({ Name, ID }) => [Name, ID]));
  for (const each of kept) {
    const { Order, HostPath } = each;
    if (node.HostVolumes?.[Order.Name]?.ID !== Order.ID || own.has(Order.Name)) continue;
    const volume = tx.get('hostVolumes', Order.ID);
    if (volume?.NodeID !== Order.NodeID && claimOutdatedCopy(tx, node, each)) continue;
    if (volume?.Name !== Order.Name || !mayAdopt(tx, node, volume)) continue;
    const moved = { ...volume, NodeID: node.ID, NodePool: node.NodePool, HostPath };
    // A deletion keeps its age, so that an overdue one is not repeated.
    if (isBeingDeleted(volume)) markVolumeDeletion(tx, moved);
    else putHostVolume(tx, { ...moved, ModifyTime: nowNs });
    own.set(volume.Name, volume.ID);
  }
  return [...own.values()];
}

/** Returns whether a restore or move has superseded this copy. If so, the node that has it now will set it aside. */
function claimOutdatedCopy(tx: Tx, node: Node, { Order: { ID, NodeID } }: KeptVolume): boolean {
  const row = tx.get('backupSources', ID);
  const copy = row?.Copies.find((each) => each.Pending && [NodeID, node.ID].includes(each.NodeID));
  if (!row || !copy) return false;
  const here = { ...copy, NodeID: node.ID, NodeName: node.Name };
  updateBackupSource(tx, row, ({ Copies }) => ({
    Copies: Copies.map((each) => (each.ID === copy.ID ? here : each)),
  }));
  return true;
}

/** The volume's node must be gone for good. One that is only down may have the data, and the caller a copy. */
function mayAdopt(state: StateReader, node: Node, volume: HostVolume): boolean {
  const namespace = state.namespace(volume.Namespace);
  return (
    namespace !== undefined &&
    (allowsPool(namespace, 'all') || allowsPool(namespace, node.NodePool)) &&
    (state.node(volume.NodeID)?.Status ?? 'down') === 'down' &&
    isHolderRevoked(state, 'client', volume.NodeID)
  );
}
