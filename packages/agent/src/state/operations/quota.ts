// SPDX-License-Identifier: MPL-2.0
// Quotas: their specifications, and what the namespaces that name one take together. The usage follows every change of an
// allocation, so that nobody has to count.

import type { Allocation, QuotaSpec } from '@serai/api';
import { AppError } from '#base';
import { addQuotaUse, allocQuotaUse, noQuotaUse, type QuotaUse } from '#model';
import type { Tx } from '../tx.ts';

export function upsertQuotas(tx: Tx, quotas: readonly QuotaSpec[]): void {
  for (const quota of quotas) {
    const existing = tx.get('quotaSpecs', quota.Name);
    const CreateIndex = existing?.CreateIndex ?? tx.index;
    tx.put('quotaSpecs', { ...quota, CreateIndex, ModifyIndex: tx.index });
    if (!existing) recountQuota(tx, quota.Name);
  }
}

/** Only quotas that no namespace names. */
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

/** Counts anew: after a namespace came to the quota or left it. Walks through all allocations. */
export function recountQuota(tx: Tx, name: string): void {
  if (name === '' || !tx.get('quotaSpecs', name)) return;
  const namespaces = namespacesOf(tx, name);
  let use = noQuotaUse;
  if (namespaces.size > 0) {
    for (const alloc of tx.allocs())
      if (namespaces.has(alloc.Namespace)) use = addQuotaUse(use, allocQuotaUse(alloc));
  }
  putUse(tx, name, use);
}

function namespacesOf(tx: Tx, quota: string): Set<string> {
  return new Set([...tx.namespaces()].filter(({ Quota }) => Quota === quota).map(({ Name }) => Name));
}

function putUse(tx: Tx, name: string, use: QuotaUse): void {
  const existing = tx.get('quotaUsages', name);
  const CreateIndex = existing?.CreateIndex ?? tx.index;
  tx.put('quotaUsages', { Name: name, Use: use, CreateIndex, ModifyIndex: tx.index });
}

/** What an operation changes, written once at its end. */
export class QuotaChanges {
  readonly #tx: Tx;
  readonly #changes = new Map<string, QuotaUse>();
  /** of the last allocation: those of an operation are nearly always of one namespace */
  #last: { readonly namespace: string; readonly quota: string } | undefined;

  constructor(tx: Tx) {
    this.#tx = tx;
  }

  add(before: Allocation | undefined, after: Allocation): void {
    const quota = this.#quotaOf(after.Namespace);
    if (quota === '') return;
    const was = before ? allocQuotaUse(before) : noQuotaUse;
    const change = addQuotaUse(allocQuotaUse(after), was, -1);
    this.#changes.set(quota, addQuotaUse(this.#changes.get(quota) ?? noQuotaUse, change));
  }

  apply(): void {
    for (const [quota, change] of this.#changes) {
      if (Object.values(change).every((amount) => amount === 0)) continue;
      putUse(this.#tx, quota, addQuotaUse(this.#tx.get('quotaUsages', quota)?.Use ?? noQuotaUse, change));
    }
  }

  #quotaOf(namespace: string): string {
    if (this.#last?.namespace !== namespace)
      this.#last = { namespace, quota: this.#tx.namespace(namespace)?.Quota ?? '' };
    return this.#last.quota;
  }
}
