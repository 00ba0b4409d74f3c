// SPDX-License-Identifier: MPL-2.0
// Rows that operators write: scheduler configuration, node pools, namespaces.

import type { AutopilotConfig, Namespace, NodePool, SchedulerConfiguration } from '@serai/api';
import { AppError } from '#base';
import { builtInNodePools } from '../defaults.ts';
import { schedulerConfigKey } from '../tables/keys.ts';
import type { Tx } from '../tx.ts';
import { recountQuota } from './quota.ts';

/**
 * Sets the scheduler configuration. With `checkIndex`, it does nothing and returns false unless the modify index
 * matches.
 */
export function setSchedulerConfig(
  tx: Tx,
  config: SchedulerConfiguration,
  options: { readonly checkIndex?: number } = {},
): boolean {
  const existing = tx.get('schedulerConfig', schedulerConfigKey);
  if (existing?.ModifyIndex === tx.index) tx.defer();
  if (options.checkIndex !== undefined && (existing?.ModifyIndex ?? 0) !== options.checkIndex) return false;
  // Nomad's clients don't know these settings, and would reset them.
  const {
    ConfineTenants: confines,
    ConfineNetwork: network,
    AutoRebalance: rebalances,
    ExemptNamespaces: exempt,
    ...rest
  } = config;
  const ConfineTenants = confines ?? existing?.ConfineTenants;
  const isFirst = typeof confines === 'boolean' && typeof existing?.ConfineTenants !== 'boolean';
  const ConfineNetwork = network ?? existing?.ConfineNetwork ?? (isFirst || undefined);
  const AutoRebalance = rebalances ?? existing?.AutoRebalance;
  const ExemptNamespaces = exempt ?? existing?.ExemptNamespaces ?? {};
  for (const [name, setting] of Object.entries(ExemptNamespaces))
    if (existing?.ExemptNamespaces?.[name] !== setting)
      throw new AppError(
        'invalid',
        `namespace ${JSON.stringify(name)} can't become exempt: grant the capability alloc-node-exec, or add an intention`,
      );
  tx.put('schedulerConfig', {
    ...rest,
    ...(typeof ConfineTenants === 'boolean' && { ConfineTenants }),
    ...(typeof ConfineNetwork === 'boolean' && { ConfineNetwork }),
    ...(Object.keys(ExemptNamespaces).length > 0 && { ExemptNamespaces }),
    ...(AutoRebalance && { AutoRebalance }),
    CreateIndex: existing?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
  return true;
}

/**
 * Sets the autopilot configuration. With `checkIndex`, it does nothing and returns false unless the modify index
 * matches.
 */
export function setAutopilotConfig(
  tx: Tx,
  config: AutopilotConfig,
  options: { readonly checkIndex?: number } = {},
): boolean {
  const existing = tx.get('autopilotConfig', schedulerConfigKey);
  if (existing?.ModifyIndex === tx.index) tx.defer();
  if (options.checkIndex !== undefined && (existing?.ModifyIndex ?? 0) !== options.checkIndex) return false;
  const CreateIndex = existing?.CreateIndex ?? tx.index;
  tx.put('autopilotConfig', { ...config, CreateIndex, ModifyIndex: tx.index });
  return true;
}

/** Creates or updates node pools in the cluster state. Throws for a built-in pool. */
export function upsertNodePools(tx: Tx, pools: readonly NodePool[]): void {
  for (const pool of pools) {
    if (builtInNodePools.some(({ Name }) => Name === pool.Name)) {
      throw new AppError('invalid', `modifying node pool "${pool.Name}" is not allowed`, { status: 500 });
    }
    const existing = tx.nodePool(pool.Name);
    tx.put('nodePools', { ...pool, CreateIndex: existing?.CreateIndex ?? tx.index, ModifyIndex: tx.index });
  }
}

/** Creates or updates namespaces, and recomputes quota usage when a namespace's quota changes. */
export function upsertNamespaces(tx: Tx, namespaces: readonly Namespace[]): void {
  for (const namespace of namespaces) {
    const existing = tx.namespace(namespace.Name);
    const { Quota } = namespace;
    if (Quota !== '' && !tx.get('quotaSpecs', Quota))
      throw new AppError('invalid', `quota ${JSON.stringify(Quota)} does not exist`, { status: 500 });
    const Egress = namespace.Egress ?? existing?.Egress;
    tx.put('namespaces', {
      ...namespace,
      ...(Egress && { Egress }),
      CreateIndex: existing?.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    });
    const before = existing?.Quota ?? '';
    if (before !== Quota) for (const name of [before, Quota]) recountQuota(tx, name);
  }
}
