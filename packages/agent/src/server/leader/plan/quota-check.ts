// SPDX-License-Identifier: MPL-2.0
// The plan applier's quota check.

import type { Allocation } from '@serai/api';
import {
  addQuotaUsage,
  allocQuotaUsage,
  noQuotaUsage,
  type Plan,
  quotaExhausted,
  quotaLimitOf,
} from '#model';
import type { StateReader } from '#state';

/** Whether a scheduler plan's new allocations fit in its namespace's quota for this region. */
export function fitsQuota(state: StateReader, plan: Plan, region: string): boolean {
  const namespace = plan.job?.Namespace;
  const quota = namespace === undefined ? undefined : state.quotaOf(namespace);
  const limit = quota && quotaLimitOf(quota.spec, region);
  if (!quota || !limit) return true;
  let change = noQuotaUsage;
  for (const alloc of each(plan.nodeAllocation))
    if (!state.alloc(alloc.ID)) change = addQuotaUsage(change, allocQuotaUsage(alloc));
  // Ignoring evictions in other namespaces only makes this check stricter.
  for (const { ID } of [...each(plan.nodeUpdate), ...each(plan.nodePreemptions)]) {
    const existing = state.alloc(ID);
    if (existing && existing.Namespace === namespace)
      change = addQuotaUsage(change, allocQuotaUsage(existing), -1);
  }
  return quotaExhausted(limit, quota.use, change).length === 0;
}

function* each(byNode: ReadonlyMap<string, readonly Allocation[]>): Generator<Allocation> {
  for (const allocs of byNode.values()) yield* allocs;
}
