// SPDX-License-Identifier: MPL-2.0
// Which ephemeral disks outlive their tasks. Pure.

import type { Allocation, TaskGroup } from '@serai/api';
import { clientStatus, findTaskGroup, isServerTerminal } from './alloc.ts';

/** Whether a group's allocations pass their ephemeral disk on to their replacements. */
export const keepsDisk = (group: TaskGroup | undefined): boolean =>
  Boolean(group?.EphemeralDisk?.Sticky || group?.EphemeralDisk?.Migrate);

/** Whether an allocation may still be copying its predecessor's ephemeral disk. */
export function awaitsDisk(
  alloc: Pick<Allocation, 'PreviousAllocation' | 'ClientStatus' | 'DesiredStatus' | 'Job' | 'TaskGroup'>,
): boolean {
  if (alloc.PreviousAllocation === '' || alloc.ClientStatus !== clientStatus.pending) return false;
  return !isServerTerminal(alloc) && keepsDisk(findTaskGroup(alloc.Job, alloc.TaskGroup));
}

/** The description of an allocation that a canary has replaced without inheriting its disk. Stored rows have this text. */
export const diskSetAsideReason = 'alloc was replaced by a canary, and its ephemeral disk is kept';

/** Whether an allocation has the only copy of a sticky or migrated disk, because a canary has replaced it. */
export const isDiskSetAside = (alloc: Allocation | undefined): boolean =>
  alloc?.DesiredDescription === diskSetAsideReason;
