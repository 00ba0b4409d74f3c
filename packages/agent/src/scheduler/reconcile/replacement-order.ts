// SPDX-License-Identifier: MPL-2.0
// An update replaces the instances first that will be missed the least.

import { type Allocation, crashRestarts } from '@serai/api';
import { clientStatus, type Readiness } from '#model';

/** Returns what each health check of an allocation says about it now. */
export type CheckLookup = (allocId: string) => readonly Readiness[];

/** Whether an allocation waits to start again after a crash. It has no services, and so no checks, meanwhile. */
export const hasCrashed = ({ ClientStatus, TaskStates }: Allocation): boolean =>
  (ClientStatus === clientStatus.pending || ClientStatus === clientStatus.failed) &&
  Object.values(TaskStates ?? {}).some((state) => crashRestarts(state) > 0);

/**
 * Returns a comparison that sorts crashed allocations first, then those with the most failing checks, then those with
 * the most checks on standby. The primary of a database passes its role check, and so goes last.
 */
export function failingFirst(checksOf: CheckLookup): (a: Allocation, b: Allocation) => number {
  const known = new Map<string, readonly Readiness[]>();
  const count = ({ ID }: Allocation, wanted: Readiness): number => {
    const checks = known.get(ID) ?? checksOf(ID);
    known.set(ID, checks);
    return checks.filter((each) => each === wanted).length;
  };
  return (a, b) =>
    Number(hasCrashed(b)) - Number(hasCrashed(a)) ||
    count(b, 'failing') - count(a, 'failing') ||
    count(b, 'standby') - count(a, 'standby');
}
