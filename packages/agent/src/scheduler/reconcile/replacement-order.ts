// SPDX-License-Identifier: MPL-2.0
// An update replaces the instances first that will be missed the least.

import type { Allocation } from '@serai/api';
import { type CheckSource, checkReadiness, hasCrashed, type Readiness } from '#model';

/**
 * Returns a comparison that sorts crashed allocations first, then those with the most failing checks, then those with
 * the most checks on standby. The primary of a database passes its role check, and so goes last.
 */
export function failingFirst(source: CheckSource): (a: Allocation, b: Allocation) => number {
  const known = new Map<string, readonly Readiness[]>();
  const count = (alloc: Allocation, wanted: Readiness): number => {
    const checks =
      known.get(alloc.ID) ?? source.reportedChecks?.(alloc).byService.flat().map(checkReadiness) ?? [];
    known.set(alloc.ID, checks);
    return checks.filter((each) => each === wanted).length;
  };
  return (a, b) =>
    Number(hasCrashed(b)) - Number(hasCrashed(a)) ||
    count(b, 'failing') - count(a, 'failing') ||
    count(b, 'standby') - count(a, 'standby');
}
