// SPDX-License-Identifier: MPL-2.0
// Gives up the containers that a node keeps for a stopped instance of a Compose service.

import type { Allocation } from '@serai/api';
import type { Tx } from '../../tx.ts';

/** Has the node of an ended allocation remove its containers, which no successor gets then. */
export function releaseContainers(tx: Tx, { FirstAllocation: _, ...alloc }: Allocation): void {
  tx.put('allocs', { ...alloc, ModifyIndex: tx.index });
}
