// SPDX-License-Identifier: MPL-2.0
// How many allocations of each group the plan evicts so far.

import type { Allocation } from '@serai/api';

/** Counts how many allocations of each task group the scheduler's plan under construction preempts. */
export class EvictionTally {
  readonly #counts = new Map<string, number>();

  add(evicted: readonly Allocation[]): void {
    for (const alloc of evicted) {
      const key = keyOf(alloc);
      this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
    }
  }

  /** Evicted so far of the groups of these allocations, summed up. */
  of(allocs: readonly Allocation[]): number {
    let sum = 0;
    for (const alloc of allocs) sum += this.#counts.get(keyOf(alloc)) ?? 0;
    return sum;
  }
}

function keyOf(alloc: Allocation): string {
  return `${alloc.Namespace}\u0000${alloc.JobID}\u0000${alloc.TaskGroup}`;
}
