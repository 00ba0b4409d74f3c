// SPDX-License-Identifier: MPL-2.0
// Job.Dispatch and Periodic.Force: launching a child of a job by request.

import { type Job, Job_Dispatch, Periodic_Force } from '@serai/api';
import { type AppError, rejected500 } from '#base';
import { formatErrors, isPeriodic, isPeriodicActive } from '#model';
import { type Tx, upsertJob } from '#state';
import { admitDerivedJob } from '../../admission/admission.ts';
import { checkRegistrationAllowed } from '../../admission/requests.ts';
import type { Submitter } from '../../admission/rule.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../../core/endpoint.ts';
import { namespaceOf } from '../../core/query.ts';
import { type Stamp, stampFor } from '../../core/stamp.ts';
import { jobEvaluation } from '../../evals/evaluations.ts';
import type { JobContext } from '../context.ts';
import { requireSentinelOverride, submitterOf } from '../job-permissions.ts';
import { dispatchedChild } from './child-job.ts';
import { checkDispatch, requireDispatchable } from './dispatch-check.ts';
import { launchChild, launchErrors } from './periodic-launch.ts';
import { wholeSecond } from './periodic-schedule.ts';
import { runTaskEndpoint } from './run-task.ts';

/** Returns the RPC endpoints that launch child jobs: Job.Dispatch, Periodic.Force and Job.RunTask. */
export function launchEndpoints(context: JobContext): readonly Endpoint[] {
  return [
    endpoint(Job_Dispatch, (args, { guard }) => {
      if (args.PolicyOverride) requireSentinelOverride(guard, namespaceOf(args));
      return dispatch(context, args, submitterOf(guard, args.PolicyOverride));
    }),
    endpoint(Periodic_Force, (args) => force(context, args)),
    runTaskEndpoint(context),
  ];
}

async function dispatch(
  context: JobContext,
  args: Args<typeof Job_Dispatch>,
  submitter: Submitter,
): Promise<Reply<typeof Job_Dispatch>> {
  if (args.JobID === '') throw rejected500('missing parameterized job ID');
  const wanted = {
    payload: args.Payload,
    meta: args.Meta,
    idPrefix: args.IdPrefixTemplate,
    idempotencyToken: args.IdempotencyToken,
    priority: args.Priority,
  };
  checkPriority(args.Priority, context.options.jobMaxPriority);
  const { jobTrackedVersions: trackedVersions } = context.options;
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('dispatch job', (tx) => {
    checkRegistrationAllowed(tx);
    const parent = requireDispatchable(tx.job(namespaceOf(args), args.JobID), args.JobID);
    checkDispatch(parent, wanted);
    // A retry with the same idempotency token returns the first request's job.
    const earlier = tx.dispatchedJob(parent.Namespace, parent.ID, args.IdempotencyToken);
    if (earlier) return { job: earlier, evalId: '', known: true };
    const now = stamp();
    const child = dispatchedChild(parent, wanted, now);
    admitDerivedJob(context, tx, { job: child, submitter });
    return launchDispatched(tx, { child, stamp: now, trackedVersions });
  });
  const { job, evalId, known } = result;
  return {
    DispatchedJobID: job.ID,
    EvalID: evalId,
    EvalCreateIndex: evalId === '' ? 0 : index,
    JobCreateIndex: job.CreateIndex,
    Index: known ? job.ModifyIndex : index,
  };
}

/** Validates a dispatch priority. 0 means the parameterized job's priority. */
function checkPriority(priority: number, most: number): void {
  if (priority === 0 || (priority >= 1 && priority <= most)) return;
  throw rejected500(`job priority must be between [1, ${most}]`);
}

interface Dispatched {
  readonly job: Job;
  /** Empty for a periodic child, which is launched on schedule. */
  readonly evalId: string;
  readonly known: boolean;
}

function launchDispatched(
  tx: Tx,
  of: {
    readonly child: Job;
    readonly stamp: Stamp;
    readonly trackedVersions: number;
  },
): Dispatched {
  const { child } = of;
  const evals = isPeriodic(child) ? [] : [jobEvaluation(child, { triggeredBy: 'job-register' }, of.stamp)];
  const job = upsertJob(tx, { job: child, evals, trackedVersions: of.trackedVersions });
  return { job, evalId: evals[0]?.ID ?? '', known: false };
}

async function force(
  context: JobContext,
  args: Args<typeof Periodic_Force>,
): Promise<Reply<typeof Periodic_Force>> {
  if (args.JobID === '') throw rejected500('missing job ID for evaluation');
  const namespace = namespaceOf(args);
  const { jobTrackedVersions: trackedVersions } = context.options;
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('force periodic job', (tx) => {
    const job = tx.job(namespace, args.JobID);
    if (!job) throw rejected500('job not found', 'not-found');
    if (!isPeriodic(job)) throw rejected500("can't force launch non-periodic job");
    if (!isPeriodicActive(job)) throw notLaunched(job);
    const errors = launchErrors(tx, job);
    if (errors.length > 0) throw rejected500(formatErrors(errors));
    const now = stamp();
    return launchChild(tx, job, { atMs: wholeSecond(now.nowMs), stamp: now, trackedVersions });
  });
  return { EvalID: result.ID, EvalCreateIndex: index, Index: index };
}

function notLaunched(job: Job): AppError {
  const id = JSON.stringify(job.ID);
  const why = job.Stop
    ? 'it is stopped'
    : job.Periodic?.Enabled
      ? 'it is parameterized'
      : 'it is not enabled';
  return rejected500(
    `force launch for job ${id} failed: can't force run non-tracked job ${id} (${job.Namespace}): ${why}`,
  );
}
