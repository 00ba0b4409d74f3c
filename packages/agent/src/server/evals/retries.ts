// SPDX-License-Identifier: MPL-2.0
// Tells from a job's evaluations whether one that failed is still being retried. Pure.

import type { Evaluation } from '@serai/api';

/** The triggers of an evaluation that repeats one that reached the delivery limit, or whose plans kept conflicting. */
const retryTriggers: readonly string[] = ['failed-follow-up', 'max-plan-attempts'];

/** Whether an evaluation waits to repeat a failed one. With a placement failure, it waits for capacity instead. */
export const isOpenRetry = ({ Status, TriggeredBy, FailedTGAllocs }: Evaluation): boolean =>
  retryTriggers.includes(TriggeredBy) &&
  (Status === 'pending' || (Status === 'blocked' && Object.keys(FailedTGAllocs ?? {}).length === 0));

/** Returns the evaluation that was created last. */
export function newestEvaluation(evals: readonly Evaluation[]): Evaluation | undefined {
  let newest: Evaluation | undefined;
  for (const each of evals) if (!newest || each.CreateIndex >= newest.CreateIndex) newest = each;
  return newest;
}

/** Returns a retry that has failed too, if the job's newest evaluation repeats it. One failure usually passes by itself. */
export function failedRetry(evals: readonly Evaluation[]): Evaluation | undefined {
  const newest = newestEvaluation(evals);
  const retried =
    newest && isOpenRetry(newest) ? evals.find(({ ID }) => ID === newest.PreviousEval) : undefined;
  return retried?.Status === 'failed' && retryTriggers.includes(retried.TriggeredBy) ? retried : undefined;
}

/** Says that the scheduler keeps failing for a job, and why. */
export const failedRetryText = ({ StatusDescription }: Evaluation): string =>
  `the scheduler keeps failing (${StatusDescription}); the leader's log has the cause`;
