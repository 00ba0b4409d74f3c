// SPDX-License-Identifier: MPL-2.0
// A drain or `alloc stop` stops an allocation even if its replacement can't be placed. The later evaluation that places
// it sees only a missing name, and must find the old allocation again to pass on its ephemeral disk.

import type { Allocation, Job } from '@serai/api';
import { stopReason } from './result.ts';
import { withoutOldAllocs } from './standing.ts';

/** Returns, by name, the allocations that were stopped for a migration and have had no successor since. */
export function unreplacedMigrations(job: Job, allocs: readonly Allocation[]): Map<string, Allocation> {
  const byAge = withoutOldAllocs(allocs, job).toSorted((a, b) => a.CreateIndex - b.CreateIndex);
  const newest = new Map(byAge.map((alloc) => [alloc.Name, alloc]));
  for (const [name, alloc] of newest)
    if (alloc.DesiredDescription !== stopReason.migrating || alloc.NextAllocation !== '') newest.delete(name);
  return newest;
}
