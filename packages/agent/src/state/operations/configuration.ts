// SPDX-License-Identifier: MPL-2.0
// Rows that operators write: scheduler configuration, node pools, namespaces.

import type { AutopilotConfig, Namespace, NodePool, SchedulerConfiguration } from '@serai/api';
import { AppError } from '#base';
import { formatErrors, isClientTerminal } from '#model';
import { builtInNodePools, defaultNamespace } from '../defaults.ts';
import { csiVolumeKey, schedulerConfigKey, variableKey } from '../tables/keys.ts';
import type { Tx } from '../tx.ts';
import { deleteIntentionsOfNamespace } from './mesh/intention.ts';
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
  const { ConfineTenants: given, ...rest } = config;
  const ConfineTenants = given ?? existing?.ConfineTenants;
  tx.put('schedulerConfig', {
    ...rest,
    ...(typeof ConfineTenants === 'boolean' && { ConfineTenants }),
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

/** Deletes node pools, and throws for one that is built in or in use. `region` is used in the error message. */
export function deleteNodePools(tx: Tx, names: readonly string[], region: string): void {
  for (const name of names) {
    if (builtInNodePools.some(({ Name }) => Name === name)) {
      throw new AppError('invalid', `deleting node pool "${name}" is not allowed`, { status: 500 });
    }
    if (!tx.nodePool(name)) {
      throw new AppError('not-found', `node pool ${name} not found`, { status: 500 });
    }
    const errors: string[] = [];
    if (tx.jobsInPool(name).some(({ Status }) => Status !== 'dead')) {
      errors.push(`node pool "${name}" has non-terminal jobs in regions: [${region}]`);
    }
    if (tx.nodesInPool(name).length > 0) errors.push(`node pool "${name}" has nodes in regions: [${region}]`);
    refuseInUse(errors);
    tx.delete('nodePools', name);
  }
}

/** Creates or updates namespaces, and recomputes quota usage when a namespace's quota changes. */
export function upsertNamespaces(tx: Tx, namespaces: readonly Namespace[]): void {
  for (const namespace of namespaces) {
    const existing = tx.namespace(namespace.Name);
    const { Quota } = namespace;
    if (Quota !== '' && !tx.get('quotaSpecs', Quota))
      throw new AppError('invalid', `quota ${JSON.stringify(Quota)} does not exist`, { status: 500 });
    tx.put('namespaces', {
      ...namespace,
      CreateIndex: existing?.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    });
    const before = existing?.Quota ?? '';
    if (before !== Quota) for (const name of [before, Quota]) recountQuota(tx, name);
  }
}

function refuseInUse(errors: readonly string[]): void {
  if (errors.length > 0) throw new AppError('conflict', formatErrors(errors), { status: 500 });
}

/**
 * Deletes namespaces, and throws for the default one or one in which something runs or may run again. `region` is used
 * in the error message.
 */
export function deleteNamespaces(tx: Tx, names: readonly string[], region: string): void {
  for (const name of names) {
    if (name === defaultNamespace.Name) {
      throw new AppError('invalid', 'can not delete default namespace', { status: 500 });
    }
    if (!tx.namespace(name)) {
      throw new AppError('not-found', `namespace "${name}" not found`, { status: 500 });
    }
    refuseInUse(remains(tx, name, region));
    tx.delete('namespaces', name);
    deleteIntentionsOfNamespace(tx, name);
  }
}

/** Dead jobs hold the namespace too while one of their allocations runs. */
function remains(tx: Tx, name: string, region: string): string[] {
  let jobs = false;
  let allocs = false;
  for (const job of tx.jobs({ namespace: name })) {
    if (job.Status !== 'dead') jobs = true;
    if (tx.allocsByJob(name, job.ID).some((alloc) => !isClientTerminal(alloc))) allocs = true;
  }
  const errors: string[] = [];
  if (jobs) errors.push(`namespace "${name}" has non-terminal jobs in regions: [${region}]`);
  if (allocs) errors.push(`namespace "${name}" has non-terminal allocations in regions: [${region}]`);
  for (const _ of tx.list('csiVolumes', { prefix: csiVolumeKey(name, '') })) {
    errors.push(`namespace "${name}" has CSI volumes in regions: [${region}]`);
    break;
  }
  for (const { Namespace } of tx.list('hostVolumes')) {
    if (Namespace !== name) continue;
    errors.push(`namespace "${name}" has host volumes in regions: [${region}]`);
    break;
  }
  for (const _ of tx.list('variables', { prefix: variableKey(name, '') })) {
    errors.push(`namespace "${name}" has variables in regions: [${region}]`);
    break;
  }
  return errors;
}
