// SPDX-License-Identifier: MPL-2.0
// An update replaces the instances first that will be missed the least.

import type { Allocation } from '@serai/api';
import { type CheckSource, checkReadiness, hasCrashed, isServing, type Readiness } from '#model';

/**
 * Returns a comparison that sorts crashed allocations first, then those with the most failing checks, then those with
 * the most checks on standby. Last goes the one that passes the check for which most of its `group` are on standby: the
 * primary of a database, even if its replicas have a role check too.
 */
export function failingFirst(
  source: CheckSource,
  group: readonly Allocation[],
): (a: Allocation, b: Allocation) => number {
  const known = new Map<string, readonly Readiness[]>();
  const checksOf = (alloc: Allocation): readonly Readiness[] => {
    const checks =
      known.get(alloc.ID) ?? source.reportedChecks?.(alloc).byService.flat().map(checkReadiness) ?? [];
    known.set(alloc.ID, checks);
    return checks;
  };
  const count = (alloc: Allocation, wanted: Readiness): number =>
    checksOf(alloc).filter((each) => each === wanted).length;
  // The instances of a group report their checks in the same order.
  const standbys: number[] = [];
  const standbysAt = (at: number): number => {
    standbys[at] ??= group.filter((alloc) => checksOf(alloc)[at] === 'standby').length;
    return standbys[at];
  };
  const followers = (alloc: Allocation): number =>
    Math.max(0, ...checksOf(alloc).map((each, at) => (isServing(each) ? standbysAt(at) : 0)));
  return (a, b) =>
    Number(hasCrashed(b)) - Number(hasCrashed(a)) ||
    count(b, 'failing') - count(a, 'failing') ||
    count(b, 'standby') - count(a, 'standby') ||
    followers(a) - followers(b);
}
