// SPDX-License-Identifier: MPL-2.0
// Copies the cause of a failed Compose release into its deployment, which outlives the allocation. Pure.

import { type Allocation, rootCauseEvent } from '@serai/api';
import { isComposeJob } from '#model';

/** Number of characters of a cause that a deployment's status description keeps. */
const keptCauseLength = 500;

/** Adds to a deployment's status description why an allocation failed. Jobs from job files keep Nomad's text. */
export function withFailureCause(description: string, alloc: Allocation): string {
  const cause = isComposeJob(alloc.Job) ? failureCause(alloc) : undefined;
  // The parenthesis keeps a task's text from passing for the suffix of a rollback.
  return cause ? `${description} (${cause})` : description;
}

/** Returns why an allocation failed its deployment, in one line. */
export const failureCause = (alloc: Allocation): string | undefined =>
  causeOf(alloc)
    ?.replace(/[\p{Cc}\s]+/gu, ' ')
    .slice(0, keptCauseLength)
    .toWellFormed();

function causeOf({ TaskStates, ClientStatus, NodeName }: Allocation): string | undefined {
  const states = Object.entries(TaskStates ?? {});
  for (const [name, state] of states) {
    const event = state.Failed ? rootCauseEvent(state) : undefined;
    if (event) return `${name} failed: ${event.DisplayMessage}`;
  }
  const unhealthy = states
    .flatMap(([, { Events }]) => Events ?? [])
    .findLast(({ Type }) => Type === 'Alloc Unhealthy');
  return (
    unhealthy?.DisplayMessage ?? (ClientStatus === 'lost' ? `its node ${NodeName} went down` : undefined)
  );
}
