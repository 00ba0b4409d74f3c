// SPDX-License-Identifier: MPL-2.0
// Tells from a job's evaluations whether one that failed is still being retried. Pure.

import type { Evaluation } from '@serai/api';

/** The triggers of an evaluation that repeats one that reached the delivery limit, or whose plans kept conflicting. */
const retryTriggers: readonly string[] = ['failed-follow-up', 'max-plan-attempts'];

/** With a placement failure, a blocked evaluation waits for capacity instead. */
const awaitsRetry = ({ Status, TriggeredBy, FailedTGAllocs }: Evaluation): boolean =>
  retryTriggers.includes(TriggeredBy) &&
  (Status === 'pending' || (Status === 'blocked' && Object.keys(FailedTGAllocs ?? {}).length === 0));

/** Returns the evaluations that wait to repeat a failed one, unless another has done that work since. */
export function openRetries(evals: readonly Evaluation[]): Evaluation[] {
  return evals
    .filter(awaitsRetry)
    .filter(
      ({ CreateIndex }) =>
        !evals.some(({ Status, ModifyIndex }) => Status === 'complete' && ModifyIndex > CreateIndex),
    );
}

/** Returns a retry that has failed after `sinceIndex`, while the next one is open. One failure usually passes by itself. */
export function failedRetry(evals: readonly Evaluation[], sinceIndex = 0): Evaluation | undefined {
  const retried = new Set(openRetries(evals).map(({ PreviousEval }) => PreviousEval));
  return evals.find(
    ({ ID, Status, TriggeredBy, ModifyIndex }) =>
      retried.has(ID) &&
      Status === 'failed' &&
      retryTriggers.includes(TriggeredBy) &&
      ModifyIndex > sinceIndex,
  );
}

/** Says that the scheduler keeps failing for a job, and why. */
export const failedRetryText = ({ StatusDescription }: Evaluation): string =>
  `the scheduler keeps failing (${StatusDescription})`;
