// SPDX-License-Identifier: MPL-2.0
// The initial state of a new region.

import type { SchedulerConfiguration } from '@serai/api';
import { builtInNodePools, defaultNamespace, defaultSchedulerConfig } from '../defaults.ts';
import { schedulerConfigKey } from '../tables/keys.ts';
import type { Tx } from '../tx.ts';

/**
 * Writes the defaults that are missing from the cluster state, such as the default namespace and the built-in node
 * pools. Runs once when a server becomes leader. `scheduler` is the configured default for a region that has no
 * scheduler configuration yet.
 */
export function initializeState(tx: Tx, scheduler: SchedulerConfiguration = defaultSchedulerConfig): void {
  const indexes = { CreateIndex: tx.index, ModifyIndex: tx.index };
  if (!tx.namespace(defaultNamespace.Name)) tx.put('namespaces', { ...defaultNamespace, ...indexes });
  for (const pool of builtInNodePools) {
    if (!tx.nodePool(pool.Name)) tx.put('nodePools', { ...pool, ...indexes });
  }
  if (!tx.get('schedulerConfig', schedulerConfigKey)) {
    tx.put('schedulerConfig', { ...scheduler, ConfineTenants: true, ConfineNetwork: true, ...indexes });
  }
}
