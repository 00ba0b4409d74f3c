// SPDX-License-Identifier: MPL-2.0
// Records the most recent rotation of the gossip key.

import type { StateReader } from '../reader.ts';
import { gossipRotationKey } from '../tables/keys.ts';
import type { GossipRotationRow } from '../tables/rows.ts';
import type { Tx } from '../tx.ts';

/** Returns the most recent gossip key rotation, if any. */
export const gossipRotation = (state: StateReader): GossipRotationRow | undefined =>
  state.get('gossipRotations', gossipRotationKey);

/** Stores the progress of the current gossip key rotation. */
export function recordGossipRotation(
  tx: Tx,
  rotation: Omit<GossipRotationRow, 'CreateIndex' | 'ModifyIndex'>,
): void {
  const CreateIndex = gossipRotation(tx)?.CreateIndex ?? tx.index;
  tx.put('gossipRotations', { ...rotation, CreateIndex, ModifyIndex: tx.index });
}

/** Records that the gossip key is new now, with no rotation in progress. */
export function recordNewGossipKey(tx: Tx, nowNs: number): void {
  recordGossipRotation(tx, { KeyID: '', OldKeyIDs: null, StartTime: nowNs, DoneTime: nowNs });
}
