// SPDX-License-Identifier: MPL-2.0
// Job.*: registering, validating, stopping.

import {
  anyOf,
  type Evaluation,
  type Job,
  Job_BatchDeregister,
  Job_Deregister,
  Job_Register,
  Job_Validate,
  type JobSubmission,
} from '@serai/api';
import { AppError, must } from '#base';
import {
  formatErrors,
  formatWarnings,
  groupRelease,
  groupsToPull,
  isComposeJob,
  isParameterized,
  isPeriodic,
  isProjectJob,
  isSkippedGroup,
  jobSpecChanged,
  skippedGroups,
  withPullFallbacks,
  withSelection,
} from '#model';
import { hasBatchJobFailed, hasBatchJobTimedOut } from '#scheduler';
import {
  deleteJob,
  deploymentOfVersion,
  forgetAppliedRun,
  type StateReader,
  stopJob,
  type Tx,
  updateAllocDesiredTransition,
  upsertEvals,
  upsertJob,
  withRestarts,
  withScope,
} from '#state';
import { admitSpecification, checkJob } from '../admission/admission.ts';
import { checkKeepsVolumes, checkMayStop, checkMigrationSurvives } from '../admission/project-jobs.ts';
import { checkEvalPriority, checkRegistrationAllowed, withServerFields } from '../admission/requests.ts';
import type { Submitter } from '../admission/rule.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../core/query.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import type { JobContext } from './context.ts';
import { requireJobPermissions, submitterOf, tokenIdOf } from './job-permissions.ts';
import { ProjectValues } from './project-values.ts';

/** Returns the RPC endpoints that register, validate and deregister jobs. */
export function jobWriteEndpoints(context: JobContext): readonly Endpoint[] {
  return [
    endpoint(Job_Register, (args, { guard, origin }) => {
      requireJobPermissions(guard, { job: args.Job, override: args.PolicyOverride });
      const Origin = origin === 'local' ? (args.Origin ?? null) : null;
      return register(context, { ...args, Origin }, submitterOf(guard, args.PolicyOverride));
    }),
    endpoint(Job_Validate, (args, { guard }) => {
      // The rules look at the job's own namespace, so their errors tell what exists there.
      const namespace = namespaceOf(args.Job ?? args);
      if (namespace !== namespaceOf(args)) guard.require(Job_Validate.access.capability, namespace);
      return validate(context, args, submitterOf(guard));
    }),
    endpoint(Job_Deregister, (args, { guard }) => {
      if (args.Purge) guard.require(anyOf('submit-job', 'purge-job'));
      return deregister(context, args, tokenIdOf(submitterOf(guard)));
    }),
    endpoint(Job_BatchDeregister, (args, { guard }) =>
      batchDeregister(context, args, tokenIdOf(submitterOf(guard))),
    ),
  ];
}

/** Whether registering a job creates an evaluation. Periodic and parameterized jobs only launch children. */
export function jobNeedsEvaluation(job: Job): boolean {
  return !isPeriodic(job) && !isParameterized(job);
}

async function register(
  context: JobContext,
  args: Args<typeof Job_Register>,
  submitter: Submitter,
): Promise<Reply<typeof Job_Register>> {
  if (!args.Job) throw new AppError('invalid', 'missing job for registration');
  checkRegistrationAllowed(context.store.snapshot());
  checkEvalPriority(args.EvalPriority);
  // Before admission, so that policies and limits judge the resources that the job will have.
  const running = args.PreserveResources
    ? context.store.snapshot().job(namespaceOf(args), args.Job.ID)
    : undefined;
  const { job, warnings } = await admitSpecification(context, withResourcesOf(running, args.Job), {
    namespace: namespaceOf(args),
    submitter,
  });
  const submission = keptSubmission(context, args.Submission);
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('register job', (tx) => {
    checkKeepsVolumes(tx, job);
    if (isProjectJob(tx.job(job.Namespace, job.ID)) && !isComposeJob(job))
      new ProjectValues(context, tx, job).flatten(tx);
    return registerJob(
      tx,
      {
        job: { ...job, NomadTokenID: tokenIdOf(submitter) },
        submission: submission.kept,
        origin: args.Origin,
        evalPriority: args.EvalPriority,
        preserveCounts: args.PreserveCounts,
        retryFailed: args.RetryFailed === true,
        pulled: args.PullGroups ?? [],
        trackedVersions: context.options.jobTrackedVersions,
        ...(args.EnforceIndex ? { enforceIndex: args.JobModifyIndex } : {}),
      },
      stamp(),
    );
  });
  const all = [...warnings, ...submission.warnings, ...pullWarnings(result.job, args.PullGroups ?? [])];
  return jobRegisterResponse({ ...result, index, warnings: all });
}

function pullWarnings(job: Job, pulled: readonly string[]): string[] {
  if (pulled.length === 0 || pulled.some((name) => groupRelease(job, name)?.Images)) return [];
  return ['no image is pulled, because that needs update { pin_images = true }'];
}

/** Builds the response to a job registration. */
export function jobRegisterResponse(of: {
  readonly index: number;
  readonly job: Job;
  readonly evalId: string;
  readonly warnings?: readonly string[];
}): Reply<typeof Job_Register> {
  return {
    EvalID: of.evalId,
    EvalCreateIndex: of.evalId === '' ? 0 : of.index,
    JobModifyIndex: of.job.JobModifyIndex,
    Warnings: formatWarnings(of.warnings ?? []),
    ...queryMetaAt(of.index),
  };
}

/** Discards a job source that is too large, with a warning. */
export function keptSubmission(
  context: JobContext,
  submission: JobSubmission | null,
): { kept: JobSubmission | null; warnings: readonly string[] } {
  const bytes = Buffer.byteLength(submission?.Source ?? '') + Buffer.byteLength(submission?.Variables ?? '');
  const limit = context.options.jobMaxSourceBytes;
  if (bytes <= limit) return { kept: submission, warnings: [] };
  const warning = `job source size of ${bytes} bytes exceeds maximum of ${limit} bytes and will be discarded`;
  return { kept: null, warnings: [warning] };
}

/** The inputs of the `registerJob` operation. */
interface JobRegistration {
  /** A job that has passed admission. */
  readonly job: Job;
  readonly submission: JobSubmission | null;
  readonly origin: Job['Origin'];
  /** 0 means the job's priority. */
  readonly evalPriority: number;
  readonly preserveCounts: boolean;
  readonly retryFailed: boolean;
  /** The groups whose tags are pulled and pinned again. */
  readonly pulled: readonly string[];
  /** Those of them that keep their pins if that fails. */
  readonly optionallyPulled?: readonly string[];
  /** The groups that are replaced even if they are unchanged. */
  readonly recreated?: readonly string[];
  /** The groups that start again even if they are unchanged, and then in the same containers. */
  readonly restarted?: readonly string[];
  /** For the release of a Compose project, which deploys only what it must: the groups that it leaves alone. */
  readonly kept?: readonly string[];
  readonly trackedVersions: number;
  readonly enforceIndex?: number;
}

/** Returns the version that a registration would store. */
export function nextVersion(state: StateReader, of: JobRegistration): Job {
  const existing = state.job(of.job.Namespace, of.job.ID);
  const counted = of.preserveCounts ? withCountsOf(existing, of.job) : of.job;
  const selected = withSelection(withServerFields(counted, existing, of.pulled), existing, of);
  const job = withPullFallbacks(selected, existing, of.optionallyPulled ?? []);
  return of.kept ? withScope(state, job, { kind: 'release', kept: of.kept }) : withRestarts(state, job);
}

/** Whether the current version skips a group that a release of the same job has to deploy, such as a missing one. */
function skipsDueGroup(state: StateReader, existing: Job, kept: readonly string[]): boolean {
  const skipped = (existing.TaskGroups ?? []).filter(({ Name }) => isSkippedGroup(existing, Name));
  if (skipped.length === 0) return false;
  const stillSkipped = skippedGroups(withScope(state, existing, { kind: 'release', kept }));
  return skipped.some(({ Name }) => !stillSkipped.includes(Name));
}

/** State operation that stores a job, unless its specification is unchanged, and creates an evaluation. */
export function registerJob(
  tx: Tx,
  of: JobRegistration,
  stamp: Stamp,
): { readonly job: Job; readonly evalId: string } {
  const existing = tx.job(of.job.Namespace, of.job.ID);
  const { kept = [], recreated = [], restarted = [] } = of;
  const job = { ...nextVersion(tx, of), SubmitTime: stamp.nowNs, ...(of.origin && { Origin: of.origin }) };
  const evals = jobNeedsEvaluation(job)
    ? [jobEvaluation(job, { triggeredBy: 'job-register', priority: of.evalPriority }, stamp)]
    : [];
  const evalId = evals[0]?.ID ?? '';
  const indexMatches = of.enforceIndex === undefined || of.enforceIndex === existing?.JobModifyIndex;
  const isPulled = groupsToPull(job).some(({ Name }) => of.pulled.includes(Name));
  const isForced =
    isPulled || recreated.length + restarted.length > 0 || (existing && skipsDueGroup(tx, existing, kept));
  const isUnchanged = existing !== undefined && indexMatches && !isForced && !jobSpecChanged(existing, job);
  // A pull or a migration may have failed for a reason outside the job.
  const retries = of.retryFailed || Boolean(existing?.Release && hasFailedDeployment(tx, existing));
  const isRetried = isUnchanged && retries && prepareRetry(tx, existing, kept, stamp);
  // Resubmitting an unchanged job creates no new version, only a new evaluation.
  if (isUnchanged && !isRetried) {
    upsertEvals(
      tx,
      evals.map((evaluation) => ({ ...evaluation, JobModifyIndex: existing.JobModifyIndex })),
    );
    return { job: existing, evalId };
  }
  checkMigrationSurvives(tx, existing, job);
  const stored = upsertJob(tx, {
    job,
    submission: of.submission,
    evals,
    trackedVersions: of.trackedVersions,
    ...(of.enforceIndex === undefined ? {} : { enforceIndex: of.enforceIndex }),
  });
  return { job: stored, evalId };
}

/**
 * Marks a job's failed allocations for rescheduling. Returns whether the job has failed, and so needs a new version:
 * the scheduler does not deploy a failed one again.
 */
function prepareRetry(tx: Tx, job: Job, kept: readonly string[], stamp: Stamp): boolean {
  return forceReschedule(tx, job, stamp, (name) => !kept.includes(name)) > 0 || hasFailedDeployment(tx, job);
}

/** Whether the deployment of a job's current version has failed. */
export const hasFailedDeployment = (state: StateReader, job: Job): boolean =>
  deploymentOfVersion(state, job)?.Status === 'failed';

/** Marks a job's failed allocations without a replacement for rescheduling, regardless of their reschedule policy. Returns their number. */
export function forceReschedule(
  tx: Tx,
  job: Job,
  stamp: Stamp,
  includes = (_group: string): boolean => true,
): number {
  const transition = { Migrate: null, Reschedule: null, ForceReschedule: true, NoShutdownDelay: null };
  const failed = tx
    .allocsByJob(job.Namespace, job.ID)
    .filter((alloc) => includes(alloc.TaskGroup))
    .filter(
      (alloc) =>
        alloc.ClientStatus === 'failed' && alloc.DesiredStatus === 'run' && alloc.NextAllocation === '',
    );
  updateAllocDesiredTransition(tx, {
    transitions: new Map(failed.map((alloc) => [alloc.ID, transition])),
    nowNs: stamp.nowNs,
  });
  return failed.length;
}

/** Keeps the running counts of groups that exist in both (`job run -preserve-counts`). */
function withCountsOf(existing: Job | undefined, job: Job): Job {
  if (!existing) return job;
  const counts = new Map((existing.TaskGroups ?? []).map((group) => [group.Name, group.Count]));
  const groups = (job.TaskGroups ?? []).map((group) => ({
    ...group,
    Count: counts.get(group.Name) ?? group.Count,
  }));
  return { ...job, TaskGroups: groups };
}

/** Keeps the resources of tasks that exist in both (`job run -preserve-resources`). */
function withResourcesOf(existing: Job | undefined, job: Job): Job {
  if (!existing) return job;
  const before = new Map((existing.TaskGroups ?? []).map((group) => [group.Name, group.Tasks ?? []]));
  const groups = (job.TaskGroups ?? []).map((group) => {
    const kept = new Map(before.get(group.Name)?.map((task) => [task.Name, task.Resources]));
    const Tasks = group.Tasks?.map((task) => ({ ...task, Resources: kept.get(task.Name) ?? task.Resources }));
    return { ...group, Tasks: Tasks ?? null };
  });
  return { ...job, TaskGroups: groups };
}

async function validate(
  context: JobContext,
  args: Args<typeof Job_Validate>,
  submitter: Submitter,
): Promise<Reply<typeof Job_Validate>> {
  const job = must(args.Job, 'Job');
  const { errors, warnings, deniedBy } = await checkJob(context, job, submitter);
  return {
    DriverConfigValidated: true,
    ValidationErrors: errors.length > 0 ? errors : null,
    Error: errors.length > 0 ? formatErrors(errors) : '',
    Warnings: formatWarnings(warnings),
    ...(deniedBy.length > 0 && { DeniedBy: deniedBy.join(', ') }),
  };
}

async function deregister(
  context: JobContext,
  args: Args<typeof Job_Deregister>,
  accessorId: string,
): Promise<Reply<typeof Job_Deregister>> {
  checkEvalPriority(args.EvalPriority);
  const namespace = namespaceOf(args);
  const stamp = stampFor(context);
  const { index, result: evals } = await context.writes.write('deregister job', (tx) =>
    deregisterJob(context, tx, { args, namespace, accessorId, stamp: stamp() }),
  );
  return {
    EvalID: evals[0]?.ID ?? '',
    EvalCreateIndex: evals.length > 0 ? index : 0,
    JobModifyIndex: index,
    VolumeEvalID: '',
    VolumeEvalIndex: 0,
    ...queryMetaAt(index),
  };
}

/** Returns the evaluations it made. Operation. */
function deregisterJob(
  context: JobContext,
  tx: Tx,
  of: {
    readonly args: Args<typeof Job_Deregister>;
    readonly namespace: string;
    readonly accessorId: string;
    readonly stamp: Stamp;
  },
): Evaluation[] {
  const { args, namespace, accessorId, stamp } = of;
  const jobId = args.JobID;
  const existing = tx.job(namespace, jobId);
  const evals = deregisterEvaluations(context, { ...of, job: existing });
  if (args.NoShutdownDelay) skipShutdownDelay(tx, { namespace, jobId, nowNs: stamp.nowNs });
  if (existing) forgetIncompleteRun(tx, existing);
  if (existing) checkMayStop(tx, existing);
  if (existing && args.Purge) purgeJob(context, tx, existing, evals);
  else if (existing && !existing.Stop) {
    const { jobTrackedVersions: trackedVersions } = context.options;
    stopJob(tx, { namespace, jobId, evals, accessorId, nowNs: stamp.nowNs, trackedVersions });
  } else upsertEvals(tx, evals);
  return evals;
}

/** Keeps a job that is stopped during its run, or after a failure, from counting as done in `serai apply`. */
function forgetIncompleteRun(tx: Tx, job: Job): void {
  const hasFailed = !job.Stop && (hasBatchJobFailed(tx, job) || hasBatchJobTimedOut(tx, job));
  if (job.Status !== 'dead' || hasFailed) forgetAppliedRun(tx, job);
}

function purgeJob(context: JobContext, tx: Tx, job: Job, evals?: readonly Evaluation[]): void {
  if (isProjectJob(job)) new ProjectValues(context, tx, job).flatten(tx);
  deleteJob(tx, { namespace: job.Namespace, jobId: job.ID, ...(evals && { evals }) });
}

function deregisterEvaluations(
  context: JobContext,
  of: {
    readonly job: Job | undefined;
    readonly namespace: string;
    readonly args: Args<typeof Job_Deregister>;
    readonly stamp: Stamp;
  },
): Evaluation[] {
  const { job, namespace, args, stamp } = of;
  if (job && !jobNeedsEvaluation(job)) return [];
  const target = job ?? {
    Namespace: namespace,
    ID: args.JobID,
    Priority: context.options.jobDefaultPriority,
    // Any scheduler type can stop the allocations of a purged job.
    Type: 'service',
  };
  return [jobEvaluation(target, { triggeredBy: 'job-deregister', priority: args.EvalPriority }, stamp)];
}

function skipShutdownDelay(tx: Tx, of: { namespace: string; jobId: string; nowNs: number }): void {
  const transition = { Migrate: null, Reschedule: null, ForceReschedule: null, NoShutdownDelay: true };
  const ids = tx.allocsIncludingPurged(of.namespace, of.jobId).map((alloc) => alloc.ID);
  updateAllocDesiredTransition(tx, {
    transitions: new Map(ids.map((id) => [id, transition])),
    nowNs: of.nowNs,
  });
}

async function batchDeregister(
  context: JobContext,
  args: Args<typeof Job_BatchDeregister>,
  accessorId: string,
): Promise<Reply<typeof Job_BatchDeregister>> {
  const nowNs = context.clock.nowNs();
  const { jobTrackedVersions: trackedVersions } = context.options;
  const { index } = await context.writes.write('deregister jobs', (tx) => {
    for (const { Namespace, ID, Purge } of args.Jobs ?? []) {
      const job = tx.job(Namespace, ID);
      if (job) forgetIncompleteRun(tx, job);
      if (job) checkMayStop(tx, job);
      if (job && Purge) purgeJob(context, tx, job);
      else if (job && !job.Stop)
        stopJob(tx, { namespace: Namespace, jobId: ID, accessorId, nowNs, trackedVersions });
    }
    upsertEvals(tx, args.Evals ?? []);
  });
  return { JobEvals: (args.Evals ?? []).map((evaluation) => evaluation.ID), Index: index };
}
