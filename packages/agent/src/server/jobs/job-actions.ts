// SPDX-License-Identifier: MPL-2.0
// Job.Evaluate, Job.Revert and Job.Stable.

import { type Job, Job_Evaluate, Job_Revert, Job_Stable } from '@serai/api';
import { AppError, rejected500 } from '#base';
import { isParameterized, isPartlyInEffect, isPeriodic, isProjectJob, withRevertedRelease } from '#model';
import { type StateReader, setStable, upsertEvals, upsertJob, withDirectScope } from '#state';
import { admitDerivedJob, withVaultLogins } from '../admission/admission.ts';
import { checkMigrationSurvives } from '../admission/project-jobs.ts';
import { checkRegistrationAllowed } from '../admission/requests.ts';
import { rerunErrors } from '../admission/rerun.ts';
import { checkIngress } from '../admission/rules/ingress.ts';
import { lookUpVaultTokens } from '../admission/vault-token-lookup.ts';
import type { AccessGuard } from '../authz/guard.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';
import { stampFor } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import type { JobContext } from './context.ts';
import { requireJobPermissions, submitterOf, tokenIdOf } from './job-permissions.ts';
import { forceReschedule, jobNeedsEvaluation, jobRegisterResponse } from './job-writes.ts';
import {
  inheritedSubmission,
  keptValueNotes,
  saveClusterValues,
  withClusterValues,
} from './project-edits.ts';
import { ProjectValues } from './project-values.ts';

/** Returns the RPC endpoints that evaluate a job, revert it and mark a version as stable. */
export function jobActionEndpoints(context: JobContext): readonly Endpoint[] {
  return [
    endpoint(Job_Evaluate, (args, { guard }) => evaluate(context, args, guard)),
    endpoint(Job_Revert, (args, { guard }) => revert(context, args, guard)),
    endpoint(Job_Stable, (args) => markStable(context, args)),
  ];
}

const missing = (text: string): AppError => new AppError('not-found', text, { status: 500 });

async function evaluate(
  context: JobContext,
  args: Args<typeof Job_Evaluate>,
  guard: AccessGuard,
): Promise<Reply<typeof Job_Evaluate>> {
  const namespace = namespaceOf(args);
  if (args.JobID === '') throw rejected500('missing job ID for evaluation');
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('evaluate job', (tx) => {
    const at = stamp();
    const job = tx.job(namespace, args.JobID);
    if (!job) throw missing('job not found');
    if (isPeriodic(job)) throw rejected500("can't evaluate periodic job");
    if (isParameterized(job)) throw rejected500("can't evaluate parameterized job");
    if (job.Status === 'dead' && !job.Stop) {
      const errors = rerunErrors(tx, { job, accessorId: guard.caller.id, nowMs: at.nowMs });
      if (errors.length > 0)
        throw rejected500(`the job has ended and is no longer allowed: ${errors.join('; ')}`);
    }
    if (args.EvalOptions.ForceReschedule) forceReschedule(tx, job, at);
    const evaluation = jobEvaluation(job, { triggeredBy: 'job-register' }, at);
    upsertEvals(tx, [evaluation]);
    return { job, evalId: evaluation.ID };
  });
  return jobRegisterResponse({ ...result, index });
}

async function revert(
  context: JobContext,
  args: Args<typeof Job_Revert>,
  guard: AccessGuard,
): Promise<Reply<typeof Job_Revert>> {
  checkRegistrationAllowed(context.store.snapshot());
  const namespace = namespaceOf(args);
  const stamp = stampFor(context);
  const wanted = revertTarget(context.store.snapshot(), args);
  // An old version may mount volumes that the caller could not submit.
  const override = args.PolicyOverride === true;
  requireJobPermissions(guard, { job: wanted, override });
  const submitter = submitterOf(guard, override);
  const vaultLookups = await lookUpVaultTokens(context.vaults, wanted, {
    token: args.VaultToken,
    admitted: wanted,
  });
  if (isProjectJob(wanted)) await context.keyring.settled();
  const { index, result } = await context.writes.write('revert job', (tx) => {
    const at = stamp();
    const earlier = revertTarget(tx, args);
    const values = isProjectJob(earlier) && new ProjectValues(context, tx, earlier);
    // An old version must not bring back server-issued Vault tokens, which would bypass the permission check.
    const target = withVaultLogins(context, values ? withClusterValues(tx, earlier, values) : earlier);
    checkMigrationSurvives(tx, tx.job(namespace, args.JobID), target);
    admitDerivedJob(context, tx, { job: target, submitter, vaultLookups });
    // Another job may have taken or guarded its hosts since.
    const ingress = checkIngress(target, { state: tx, keyring: context.keyring });
    if (ingress.errors.length > 0) throw new AppError('conflict', ingress.errors.join('\n'));
    const evals = jobNeedsEvaluation(target)
      ? [jobEvaluation(target, { triggeredBy: 'job-register' }, at)]
      : [];
    const warnings = [
      ...(values ? keptValueNotes(tx, target, values) : []),
      ...ingress.warnings.filter(isPartlyInEffect),
    ];
    const job = upsertJob(tx, {
      job: {
        ...withDirectScope(tx, { ...target, Stop: false }, 'rollback'),
        Stable: false,
        VersionTag: null,
        SubmitTime: at.nowNs,
        NomadTokenID: tokenIdOf(submitter),
      },
      submission: inheritedSubmission(tx, target),
      evals,
      trackedVersions: context.options.jobTrackedVersions,
    });
    if (values) saveClusterValues(tx, target, values);
    return { job, evalId: evals[0]?.ID ?? '', warnings };
  });
  return jobRegisterResponse({ ...result, index });
}

function revertTarget(state: StateReader, args: Args<typeof Job_Revert>): Job {
  const namespace = namespaceOf(args);
  const current = state.job(namespace, args.JobID);
  if (!current) throw missing(`job ${JSON.stringify(args.JobID)} not found`);
  if (args.JobVersion === current.Version) throw rejected500("can't revert to current version");
  const enforced = args.EnforcePriorVersion;
  if (enforced !== null && enforced !== current.Version) {
    const text = `Current job has version ${current.Version}; enforcing version ${enforced}`;
    throw new AppError('conflict', text, { status: 500 });
  }
  const target = state.jobVersion(namespace, args.JobID, args.JobVersion);
  if (target) return withRevertedRelease(withKeptCounts(target, current, args.Counts ?? {}), current);
  throw missing(
    `job ${JSON.stringify(args.JobID)} in namespace ${JSON.stringify(namespace)} at version ${args.JobVersion} not found`,
  );
}

/** A token that may only revert must not be able to scale, so a count can only stay as it is. */
function withKeptCounts(target: Job, current: Job, counts: Readonly<Record<string, number>>): Job {
  const kept = new Map(Object.entries(counts));
  if (kept.size === 0) return target;
  for (const [name, count] of kept)
    if (current.TaskGroups?.find(({ Name }) => Name === name)?.Count !== count)
      throw rejected500(`group ${JSON.stringify(name)} does not have the count ${count} now`);
  const TaskGroups = (target.TaskGroups ?? []).map((group) => ({
    ...group,
    Count: kept.get(group.Name) ?? group.Count,
  }));
  return { ...target, TaskGroups };
}

async function markStable(
  context: JobContext,
  args: Args<typeof Job_Stable>,
): Promise<Reply<typeof Job_Stable>> {
  const of = { namespace: namespaceOf(args), jobId: args.JobID, version: args.JobVersion };
  const { index, result } = await context.writes.write('mark job stable', (tx) =>
    setStable(tx, of, args.Stable),
  );
  if (!result) throw missing(`job ${JSON.stringify(args.JobID)} has no version ${args.JobVersion}`);
  return { Index: index };
}
