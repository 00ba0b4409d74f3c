// SPDX-License-Identifier: MPL-2.0
// State operations for quota specifications and the combined usage of their namespaces. Usage is updated incrementally
// with each allocation change.

import type { Allocation, QuotaSpec } from '@serai/api';
import { AppError } from '#base';
import { addQuotaUsage, allocQuotaUsage, noQuotaUsage, type QuotaUsage } from '#model';
import type { Tx } from '../tx.ts';

/** Creates or updates quota specifications. */
export function upsertQuotas(tx: Tx, quotas: readonly QuotaSpec[]): void {
  for (const quota of quotas) {
    const existing = tx.get('quotaSpecs', quota.Name);
    const CreateIndex = existing?.CreateIndex ?? tx.index;
    tx.put('quotaSpecs', { ...quota, CreateIndex, ModifyIndex: tx.index });
    if (!existing) recountQuota(tx, quota.Name);
  }
}

/** Deletes quota specifications, and throws for one that is unknown or that a namespace uses. */
export function deleteQuotas(tx: Tx, names: readonly string[]): void {
  for (const name of names) {
    if (!tx.get('quotaSpecs', name))
      throw new AppError('not-found', `quota ${JSON.stringify(name)} not found`, { status: 500 });
    const users = namespacesOf(tx, name);
    if (users.size > 0) {
      const list = [...users].join(', ');
      throw new AppError('conflict', `quota ${JSON.stringify(name)} is used by namespaces: ${list}`, {
        status: 500,
      });
    }
    tx.delete('quotaSpecs', name);
    tx.delete('quotaUsages', name);
  }
}

/** Recomputes a quota's usage by scanning all allocations. Needed after a namespace is attached to it or detached. */
export function recountQuota(tx: Tx, name: string): void {
  if (name === '' || !tx.get('quotaSpecs', name)) return;
  const namespaces = namespacesOf(tx, name);
  let use = noQuotaUsage;
  if (namespaces.size > 0) {
    for (const alloc of tx.allocOutlines.each())
      if (namespaces.has(alloc.Namespace)) use = addQuotaUsage(use, allocQuotaUsage(alloc));
  }
  putUse(tx, name, use);
}

function namespacesOf(tx: Tx, quota: string): Set<string> {
  return new Set([...tx.namespaces()].filter(({ Quota }) => Quota === quota).map(({ Name }) => Name));
}

function putUse(tx: Tx, name: string, use: QuotaUsage): void {
  const existing = tx.get('quotaUsages', name);
  const CreateIndex = existing?.CreateIndex ?? tx.index;
  tx.put('quotaUsages', { Name: name, Use: use, CreateIndex, ModifyIndex: tx.index });
}

/**
 * Collects how one state write changes the resource usage counted against quotas, so that the usage is written once at
 * the end.
 */
export class QuotaChanges {
  readonly #tx: Tx;
  readonly #changes = new Map<string, QuotaUsage>();
  /** of the last allocation: those of an operation are nearly always of one namespace */
  #last: { readonly namespace: string; readonly quota: string } | undefined;

  constructor(tx: Tx) {
    this.#tx = tx;
  }

  add(before: Allocation | undefined, after: Allocation): void {
    const quota = this.#quotaOf(after.Namespace);
    if (quota === '') return;
    const was = before ? allocQuotaUsage(before) : noQuotaUsage;
    const change = addQuotaUsage(allocQuotaUsage(after), was, -1);
    this.#changes.set(quota, addQuotaUsage(this.#changes.get(quota) ?? noQuotaUsage, change));
  }

  apply(): void {
    for (const [quota, change] of this.#changes) {
      if (Object.values(change).every((amount) => amount === 0)) continue;
      const use = addQuotaUsage(this.#tx.get('quotaUsages', quota)?.Use ?? noQuotaUsage, change);
      // An older sum may not include stopping allocations, so one of those can take the sum below zero.
      putUse(this.#tx, quota, use.count > 0 ? use : noQuotaUsage);
    }
  }

  #quotaOf(namespace: string): string {
    if (this.#last?.namespace !== namespace)
      this.#last = { namespace, quota: this.#tx.namespace(namespace)?.Quota ?? '' };
    return this.#last.quota;
  }
}
