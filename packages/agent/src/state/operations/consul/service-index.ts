// SPDX-License-Identifier: MPL-2.0
// Keeps a modify index per service, so that a blocking query for a service wakes only on that service's changes.

import type { StateReader } from '../../reader.ts';
import { catalogNodeKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';

/**
 * Advances a Consul catalog service's modify index after a change that its readers can see, which wakes its blocking
 * queries.
 */
export function touchService(tx: Tx, name: string): void {
  const Name = name.toLowerCase();
  if (tx.byIndex('catalogServices', 'name', Name).length > 0) {
    tx.put('serviceIndexes', { Name, ModifyIndex: tx.index });
    return;
  }
  tx.delete('serviceIndexes', Name);
  tx.put('serviceIndexes', { Name: '', ModifyIndex: tx.index });
}

/** Advances the modify index of every service on a Consul catalog node, which wakes their blocking queries. */
export function touchServicesOf(tx: Tx, node: string): void {
  const names = tx
    .byIndex('catalogServices', 'node', catalogNodeKey(node))
    .map(({ Service }) => Service.Service);
  for (const name of new Set(names)) touchService(tx, name);
}

/**
 * Returns a Consul catalog service's modify index. For an unknown service it is the index of the last service removal,
 * so that a blocking query does not wake on unrelated changes.
 */
export function serviceIndexOf(state: StateReader, name: string): number {
  const row = state.get('serviceIndexes', name.toLowerCase()) ?? state.get('serviceIndexes', '');
  return Math.max(1, row?.ModifyIndex ?? 0);
}
