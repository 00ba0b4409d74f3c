// SPDX-License-Identifier: MPL-2.0
// Lists of allocations.

import type { Allocation } from '@serai/api';
import { allocIndex } from '#model';

/**
 * An allocation that the scheduler must reconsider later, such as after a reschedule delay. `atNs` is that time in Unix
 * nanoseconds.
 */
export interface DelayedAlloc {
  readonly alloc: Allocation;
  readonly atNs: number;
}

/** Returns the allocations in `from` that are not in `remove`, compared by ID. */
export function without(from: readonly Allocation[], remove: readonly Allocation[]): Allocation[] {
  if (remove.length === 0) return [...from];
  const ids = new Set(remove.map((alloc) => alloc.ID));
  return from.filter((alloc) => !ids.has(alloc.ID));
}

/** Comparator that sorts allocations by the index in their name, then by ID. */
export function byIndex(a: Allocation, b: Allocation): number {
  return allocIndex(a.Name) - allocIndex(b.Name) || (a.ID < b.ID ? -1 : 1);
}
