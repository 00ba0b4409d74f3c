// SPDX-License-Identifier: MPL-2.0
// State operations for the network coordinates that nodes measure and report.

import type { NodeCoordinate } from '@serai/api';
import { equalObjects } from '#model';
import { catalogKey, catalogNodeKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';

const nothing: ReadonlySet<string> = new Set();

/**
 * Stores a node's network coordinate. It is ignored if the node is not in the catalog, since updates may arrive just
 * after deregistration.
 */
export function putCoordinate(tx: Tx, row: NodeCoordinate): void {
  if (!tx.get('catalogNodes', catalogNodeKey(row.Node))) return;
  const existing = tx.get('nodeCoordinates', catalogKey(row.Node, row.Segment));
  if (!existing || !equalObjects(existing, row, nothing)) tx.put('nodeCoordinates', row);
}
