// SPDX-License-Identifier: MPL-2.0
// Tells from a job's evaluations whether the scheduler still has work for it, or has failed at that. Pure.

import type { Evaluation } from '@serai/api';

/** The triggers of an evaluation that repeats one that reached the delivery limit, or whose plans kept conflicting. */
const retryTriggers: readonly string[] = ['failed-follow-up', 'max-plan-attempts'];

/** Whether an evaluation has scheduled the whole job. A system job's blocked evaluation covers only its node. */
const hasScheduled = ({ Status, TriggeredBy, NodeID }: Evaluation): boolean =>
  Status === 'complete' && !(TriggeredBy === 'queued-allocs' && NodeID !== '');

const isScheduledAfter = (evals: readonly Evaluation[], index: number): boolean =>
  evals.some((each) => hasScheduled(each) && each.ModifyIndex > index);

/** Returns the newest evaluation that has scheduled the whole job. It shows that earlier failures are resolved. */
export const lastScheduled = (evals: readonly Evaluation[]): Evaluation | undefined =>
  evals.filter(hasScheduled).sort((a, b) => b.ModifyIndex - a.ModifyIndex)[0];

/** With a placement failure, a blocked evaluation waits for capacity instead. */
const awaitsRetry = ({ Status, TriggeredBy, FailedTGAllocs }: Evaluation): boolean =>
  retryTriggers.includes(TriggeredBy) &&
  (Status === 'pending' || (Status === 'blocked' && Object.keys(FailedTGAllocs ?? {}).length === 0));

/** Returns the evaluations that wait to repeat a failed one, unless another has done that work since. */
const openRetries = (evals: readonly Evaluation[]): Evaluation[] =>
  evals.filter((each) => awaitsRetry(each) && !isScheduledAfter(evals, each.CreateIndex));

/**
 * Whether the scheduler has yet to process a job. The trigger doesn't matter, since a queued evaluation replaces older
 * ones. Except for a retry, one with `WaitUntil` is a timer, such as that of a delayed reschedule.
 */
export const awaitsScheduler = (evals: readonly Evaluation[]): boolean =>
  evals.some(({ Status, WaitUntil }) => Status === 'pending' && !(Date.parse(WaitUntil) > 0)) ||
  openRetries(evals).length > 0;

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

/** Whether an evaluation has failed and nothing repeats it, as after a system job's conflicts. */
export const isFinalFailure = ({ Status, NextEval, BlockedEval }: Evaluation): boolean =>
  Status === 'failed' && NextEval === '' && BlockedEval === '';

/** Returns such an evaluation from after `sinceIndex`, unless another has done its work since. */
export const finalFailure = (evals: readonly Evaluation[], sinceIndex = 0): Evaluation | undefined =>
  evals.find(
    (each) =>
      isFinalFailure(each) && each.ModifyIndex > sinceIndex && !isScheduledAfter(evals, each.ModifyIndex),
  );

/** Says that the scheduler has failed for a job, and why. */
export const schedulerFailureText = ({ StatusDescription }: Evaluation): string =>
  `the scheduler has failed repeatedly (${StatusDescription})`;
