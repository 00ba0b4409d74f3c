// SPDX-License-Identifier: MPL-2.0
// Job.RunTask: runs one task of a job once, with another command, in a batch job that is its child.

import { type Job, Job_RunTask } from '@serai/api';
import { AppError } from '#base';
import { formatWarnings, oneOffJob } from '#model';
import { type Tx, upsertJob } from '#state';
import { admitSpecification } from '../../admission/admission.ts';
import { checkRegistrationAllowed } from '../../admission/requests.ts';
import type { AccessGuard } from '../../authz/guard.ts';
import { requireNoDeferredDump } from '../../backup/dump-waits.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../../core/endpoint.ts';
import { namespaceOf } from '../../core/query.ts';
import { stampFor, stampNow } from '../../core/stamp.ts';
import { jobEvaluation } from '../../evals/evaluations.ts';
import type { JobContext } from '../context.ts';
import { requireJobPermissions, submitterOf, tokenIdOf } from '../job-permissions.ts';
import { oneOffId } from './child-job.ts';

/** Returns the Job.RunTask endpoint. */
export function runTaskEndpoint(context: JobContext): Endpoint {
  return endpoint(Job_RunTask, (args, { guard }) => runTask(context, args, guard));
}

async function runTask(
  context: JobContext,
  args: Args<typeof Job_RunTask>,
  guard: AccessGuard,
): Promise<Reply<typeof Job_RunTask>> {
  const namespace = namespaceOf(args);
  const state = context.store.snapshot();
  checkRegistrationAllowed(state);
  const parent = state.job(namespace, args.JobID);
  if (!parent) throw new AppError('not-found', `job ${JSON.stringify(args.JobID)} not found`);
  const run = oneOffJob(parent, oneOffId(parent, stampNow(context)), args);
  return await startOneOff(context, guard, { run, args });
}

interface OneOffStart {
  readonly run: ReturnType<typeof oneOffJob>;
  readonly args: { readonly PolicyOverride: boolean; readonly VaultToken: string };
  /** Does more in the commit, and calls `store` with the job to run. */
  readonly around?: ((tx: Tx, job: Job, store: (job: Job) => void) => void) | undefined;
}

/** Starts a one-off run. The caller chooses its command, so it needs the same permissions and checks as a submitted job. */
export async function startOneOff(
  context: JobContext,
  guard: AccessGuard,
  { run, args, around = (_, job, store) => store(job) }: OneOffStart,
): Promise<Reply<typeof Job_RunTask>> {
  const { Namespace: namespace } = run.job;
  requireJobPermissions(guard, { job: run.job, override: args.PolicyOverride });
  const submitter = submitterOf(guard, args.PolicyOverride);
  const submitted = { ...run.job, VaultToken: args.VaultToken };
  const admitted = await admitSpecification(context, submitted, { namespace, submitter });
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('run task', (tx) => {
    requireNoDeferredDump(tx, admitted.job);
    const at = stamp();
    const job: Job = { ...admitted.job, SubmitTime: at.nowNs, NomadTokenID: tokenIdOf(submitter) };
    const evaluation = jobEvaluation(job, { triggeredBy: 'job-register' }, at);
    const trackedVersions = context.options.jobTrackedVersions;
    around(tx, job, (final) => upsertJob(tx, { job: final, evals: [evaluation], trackedVersions }));
    return evaluation.ID;
  });
  return {
    JobID: run.job.ID,
    Task: run.task,
    EvalID: result,
    Warnings: formatWarnings(run.warnings),
    Index: index,
  };
}
