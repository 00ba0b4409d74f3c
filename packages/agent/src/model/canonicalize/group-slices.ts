// SPDX-License-Identifier: MPL-2.0
// Processes a job's task groups in slices of a few milliseconds each.

import type { SlicedWork } from '#base';

/** Tasks per slice: a few milliseconds of work. */
const tasksPerSlice = 40;

interface Sized {
  readonly Tasks?: readonly unknown[] | null | undefined;
}

/**
 * Maps `work` over a job's task groups, pausing every few milliseconds so that the event loop can run. Small jobs are
 * processed without a pause.
 */
export function* mapGroupsInSlices<G, R>(
  groups: readonly G[],
  work: (group: G, index: number) => R,
  sizeOf: (group: G) => number = (group) => (group as Sized | null)?.Tasks?.length ?? 0,
): SlicedWork<R[]> {
  const done: R[] = [];
  let tasks = 0;
  for (const [i, group] of groups.entries()) {
    done.push(work(group, i));
    tasks += 1 + sizeOf(group);
    if (tasks < tasksPerSlice) continue;
    tasks = 0;
    yield;
  }
  return done;
}
