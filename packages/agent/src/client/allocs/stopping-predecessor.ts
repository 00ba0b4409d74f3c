// SPDX-License-Identifier: MPL-2.0

import type { Allocation } from '@serai/api';
import { isSameJob, isServerTerminal } from '#model';

/**
 * Finds the local allocation of the same instance of a job that must stop but has not yet. A replacement that had to
 * wait for its node does not name the lost allocation, whose tasks may still use the same volumes.
 */
export function stoppingPredecessor(
  { ID, Namespace, Name, Job }: Allocation,
  local: Iterable<{ readonly alloc: Allocation; readonly isOver: boolean }>,
): Allocation | undefined {
  for (const { alloc, isOver } of local) {
    const isSameInstance = alloc.Name === Name && alloc.Namespace === Namespace && isSameJob(alloc.Job, Job);
    if (isSameInstance && alloc.ID !== ID && !isOver && isServerTerminal(alloc)) return alloc;
  }
  return undefined;
}
