// SPDX-License-Identifier: MPL-2.0
// Persists how long nodes have missed heartbeats, so that the next leader can continue counting.

import type { StateReader } from '../reader.ts';
import { silentNodesKey } from '../tables/keys.ts';
import type { Tx } from '../tx.ts';

/** Milliseconds since the last heartbeat, by node ID. */
type HeartbeatGaps = Readonly<Record<string, number>>;

/** Returns for how long each node with an overdue heartbeat has been silent, in milliseconds by node ID. */
export const silentNodes = (state: StateReader): HeartbeatGaps =>
  state.get('silentNodes', silentNodesKey)?.Silent ?? {};

/**
 * Stores for how long each node with an overdue heartbeat has been silent, so that the next leader can continue
 * counting.
 */
export function recordSilentNodes(tx: Tx, silent: HeartbeatGaps): void {
  const CreateIndex = tx.get('silentNodes', silentNodesKey)?.CreateIndex ?? tx.index;
  tx.put('silentNodes', { Silent: silent, CreateIndex, ModifyIndex: tx.index });
}
