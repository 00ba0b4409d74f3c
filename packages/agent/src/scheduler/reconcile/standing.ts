// SPDX-License-Identifier: MPL-2.0
// Does an allocation still count towards its group?

import type { Allocation } from '@serai/api';
import { clientStatus, isClientTerminal, isServerTerminal } from '#model';

/**
 * Whether the scheduler counts an allocation toward its task group's `count`. `kept`: it counts. `failed`: it counts
 * unless it can be rescheduled. `gone`: it has ended and no longer counts.
 */
export type Standing = 'kept' | 'failed' | 'gone';

/** Determines whether the scheduler still counts an allocation toward its task group's `count`. */
export function standingOf(alloc: Allocation, isBatch: boolean): Standing {
  return isBatch ? batchStanding(alloc) : serviceStanding(alloc);
}

function serviceStanding(alloc: Allocation): Standing {
  if (isServerTerminal(alloc)) return 'gone';
  if (alloc.ClientStatus === clientStatus.complete || alloc.ClientStatus === clientStatus.lost) return 'gone';
  return alloc.ClientStatus === clientStatus.failed ? 'failed' : 'kept';
}

/** Classifies a batch allocation. A completed one is not run again, but one that the server stopped does not count. */
function batchStanding(alloc: Allocation): Standing {
  if (isServerTerminal(alloc)) return 'gone';
  if (alloc.ClientStatus === clientStatus.complete) return 'kept';
  if (alloc.ClientStatus === clientStatus.failed) return 'failed';
  return isClientTerminal(alloc) ? 'gone' : 'kept';
}
