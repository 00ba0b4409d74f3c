// SPDX-License-Identifier: MPL-2.0
// Scales task groups and serves the scaling policies that autoscalers read.

import {
  type Allocation,
  type Job,
  Job_Scale,
  Job_ScaleStatus,
  type JobScaleStatus,
  Scaling_GetPolicy,
  Scaling_ListPolicies,
  type ScalingPolicy,
  type ScalingPolicyListStub,
  type TaskGroup,
  type TaskGroupScaleStatus,
} from '@serai/api';
import { AppError } from '#base';
import {
  groupsToPull,
  hasRunOnce,
  isProjectJob,
  isTerminal,
  runsOnce,
  volumeWriterWarnings,
  withDependencies,
  withRelease,
} from '#model';
import {
  addScalingEvent,
  isTerminalDeployment,
  type StateReader,
  type StateSnapshot,
  type Tx,
  upsertJob,
  withDirectScope,
} from '#state';
import { admitDerivedJob } from '../admission/admission.ts';
import { checkRegistrationAllowed } from '../admission/requests.ts';
import type { Submitter } from '../admission/rule.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf, query } from '../core/query.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import type { JobContext } from './context.ts';
import { requireSentinelOverride, submitterOf, tokenIdOf } from './job-permissions.ts';
import { hasFailedDeployment, jobNeedsEvaluation, jobRegisterResponse } from './job-writes.ts';

/** Returns the RPC endpoints for job scaling and scaling policies. */
export function scalingEndpoints(context: JobContext): readonly Endpoint[] {
  return [
    endpoint(Job_Scale, (args, { guard }) => {
      if (args.PolicyOverride) requireSentinelOverride(guard, namespaceOf(args));
      return scale(context, args, submitterOf(guard, args.PolicyOverride));
    }),
    endpoint(Job_ScaleStatus, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        watch.table('jobs', 'scalingEvents', 'allocs');
        const job = snapshot.job(namespace, args.JobID);
        const index = snapshot.tableIndex('jobs', 'scalingEvents', 'allocs');
        return { index, value: { JobScaleStatus: job ? scaleStatus(snapshot, job) : null } };
      }),
    ),
    endpoint(Scaling_ListPolicies, (args, rpc) =>
      query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        watch.table('scalingPolicies');
        return {
          index: snapshot.lastChange('scalingPolicies'),
          value: { Policies: listPolicies(snapshot, args, rpc.guard.listFilter()) },
        };
      }),
    ),
    endpoint(Scaling_GetPolicy, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('scalingPolicies', args.ID);
        const found = snapshot.scalingPolicy(args.ID);
        const allowed = rpc.guard.ifVisible(found && { Namespace: found.Target?.['Namespace'] ?? '' });
        const policy = allowed && found;
        const index = policy?.ModifyIndex ?? snapshot.tableIndex('scalingPolicies');
        return { index, value: { Policy: policy ?? null } };
      }),
    ),
  ];
}

/** Maximum combined size of a scaling event's message and meta, in bytes. */
export const maxScalingNoteBytes = 16 * 1024;

const invalid = (text: string): AppError => new AppError('invalid', text);

async function scale(
  context: JobContext,
  args: Args<typeof Job_Scale>,
  submitter: Submitter,
): Promise<Reply<typeof Job_Scale>> {
  checkRegistrationAllowed(context.store.snapshot());
  checkArguments(args);
  const { jobTrackedVersions: trackedVersions } = context.options;
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('scale job', (tx) =>
    scaleGroup(tx, args, {
      admit: (job) => admitDerivedJob(context, tx, { job, submitter }),
      accessorId: tokenIdOf(submitter),
      trackedVersions,
      stamp: stamp(),
    }),
  );
  const group = groupOf(result.job, args.Target?.['Group'] ?? '');
  const warnings = args.Count === null ? [] : volumeWriterWarnings(result.job, group);
  return jobRegisterResponse({ ...result, index, warnings });
}

function checkArguments(args: Args<typeof Job_Scale>): void {
  if (args.JobID === '') throw invalid('missing job ID for scaling');
  if ((args.Target?.['Group'] ?? '') === '') throw invalid('missing task group name for scaling job');
  const namespace = args.Target?.['Namespace'] ?? '';
  if (namespace !== '' && namespace !== namespaceOf(args))
    throw invalid('namespace in payload did not match the one of the request');
  if (args.Count !== null && args.Count < 0) throw invalid("scaling action count can't be negative");
  if (args.Count !== null && args.Error)
    throw invalid('scaling action should not contain count if error is true');
  const noteBytes = Buffer.byteLength(args.Message) + Buffer.byteLength(JSON.stringify(args.Meta ?? {}));
  if (noteBytes > maxScalingNoteBytes)
    throw invalid(`message and meta of a scaling event must not exceed ${maxScalingNoteBytes} bytes`);
}

interface ScaleOptions {
  /** Throws if the scaled job fails admission. */
  readonly admit: (job: Job) => void;
  readonly accessorId: string;
  readonly trackedVersions: number;
  readonly stamp: Stamp;
}

/** State operation that records a scaling event and, if it has a count, creates a new job version. */
function scaleGroup(
  tx: Tx,
  args: Args<typeof Job_Scale>,
  options: ScaleOptions,
): { readonly job: Job; readonly evalId: string } {
  const { stamp } = options;
  const namespace = namespaceOf(args);
  const job = tx.job(namespace, args.JobID);
  if (!job) throw new AppError('not-found', `job ${JSON.stringify(args.JobID)} not found`);
  const group = groupOf(job, args.Target?.['Group'] ?? '');
  let stored = job;
  let evalId = '';
  if (args.Count !== null) {
    const scaled = withRelease(withCount(job, group.Name, args.Count), job);
    options.admit(scaled);
    checkCount(tx, { job, group, count: args.Count });
    const deployment = tx.latestDeployment(job.Namespace, job.ID);
    if (deployment && !isTerminalDeployment(deployment))
      throw invalid('job scaling blocked due to active deployment');
    const risks =
      args.Guarded && group.Count < 2 && args.Count > 1
        ? volumeWriterWarnings(job, { ...group, Count: args.Count })
        : [];
    if (risks.length > 0) throw new AppError('conflict', risks.join('\n'), { reason: 'unnamed-loss' });
    const evals = jobNeedsEvaluation(job)
      ? [jobEvaluation(scaled, { triggeredBy: 'job-scaling' }, stamp)]
      : [];
    evalId = evals[0]?.ID ?? '';
    stored = upsertJob(tx, {
      job: {
        ...withDirectScope(tx, scaled, 'change'),
        SubmitTime: stamp.nowNs,
        NomadTokenID: options.accessorId,
      },
      submission: tx.jobSubmission(namespace, job.ID, job.Version) ?? null,
      evals,
      ...(args.JobModifyIndex ? { enforceIndex: args.JobModifyIndex } : {}),
      trackedVersions: options.trackedVersions,
    });
  }
  addScalingEvent(tx, {
    namespace,
    jobId: job.ID,
    group: group.Name,
    event: {
      Time: stamp.nowNs,
      Count: args.Count,
      PreviousCount: group.Count,
      Message: args.Message,
      Error: args.Error,
      Meta: args.Meta,
      EvalID: evalId === '' ? null : evalId,
      CreateIndex: 0,
    },
  });
  return { job: stored, evalId };
}

function groupOf(job: Job, name: string): TaskGroup {
  const group = job.TaskGroups?.find((each) => each.Name === name);
  if (group) return group;
  throw invalid(`task group ${JSON.stringify(name)} specified for scaling does not exist in job`);
}

/** The result has no `Origin`, since no file or commit declares the new count. */
function withCount({ Origin: _, ...job }: Job, name: string, count: number): Job {
  const groups = (job.TaskGroups ?? []).map((group) =>
    group.Name === name ? { ...group, Count: count } : group,
  );
  return { ...job, TaskGroups: groups, Status: '', StatusDescription: '', VersionTag: null };
}

/** @throws AppError `invalid` if a group can't be scaled to this count now */
export function checkCount(state: StateReader, of: { job: Job; group: TaskGroup; count: number }): void {
  const { job, group, count } = of;
  if (job.Type === 'system' && count > 1)
    throw invalid('jobs of type "system" can only be scaled between 0 and 1');
  if (runsOnce(group) && count > 1)
    throw invalid('a group with run = "once" can only be scaled between 0 and 1');
  const policy = group.Scaling;
  if (policy && count < policy.Min)
    throw invalid(`group count was less than scaling policy minimum: ${count} < ${policy.Min}`);
  if (policy && count > policy.Max)
    throw invalid(`group count was greater than scaling policy maximum: ${count} > ${policy.Max}`);
  if (hasFailedStep(state, job, group))
    throw invalid(
      `job scaling blocked because the deployment of version ${job.Version} failed before its images were pulled or its groups with run = "once" completed: revert the job or run it again`,
    );
}

/** A new count is a new version, whose deployment would try the pull or the migration again. */
function hasFailedStep(state: StateReader, job: Job, scaled: TaskGroup): boolean {
  if (!job.Release || !hasFailedDeployment(state, job)) return false;
  const allocs = state.allocsByJob(job.Namespace, job.ID);
  // A Compose project leaves the migrations of its other services out.
  const needed = isProjectJob(job) ? withDependencies(job, [scaled.Name]) : undefined;
  const isDue = (group: TaskGroup): boolean =>
    runsOnce(group) && needed?.has(group.Name) !== false && !hasRunOnce(job, group, allocs);
  return groupsToPull(job).length > 0 || (job.TaskGroups ?? []).some(isDue);
}

type Counts = { -readonly [K in keyof TaskGroupScaleStatus]: TaskGroupScaleStatus[K] };

/** Returns a job's scale status. Canaries are excluded, since they run in addition to the group's count. */
function scaleStatus(state: StateReader, job: Job): JobScaleStatus {
  const events = state.scalingEvents(job.Namespace, job.ID)?.ScalingEvents;
  const groups = new Map<string, Counts>();
  for (const group of job.TaskGroups ?? []) {
    const Events = events?.[group.Name] ?? null;
    groups.set(group.Name, {
      Desired: group.Count,
      Placed: 0,
      Running: 0,
      Healthy: 0,
      Unhealthy: 0,
      Events,
    });
  }
  for (const alloc of state.allocsByJob(job.Namespace, job.ID)) {
    const counts = groups.get(alloc.TaskGroup);
    if (counts) count(counts, alloc);
  }
  return {
    JobID: job.ID,
    Namespace: job.Namespace,
    JobCreateIndex: job.CreateIndex,
    JobModifyIndex: job.JobModifyIndex,
    JobStopped: job.Stop,
    TaskGroups: Object.fromEntries(groups),
  };
}

function count(counts: Counts, alloc: Allocation): void {
  if (alloc.DeploymentStatus?.Canary || isTerminal(alloc)) return;
  counts.Placed += 1;
  if (alloc.ClientStatus === 'running') counts.Running += 1;
  const healthy = alloc.DeploymentStatus?.Healthy ?? null;
  if (healthy === true) counts.Healthy += 1;
  if (healthy === false) counts.Unhealthy += 1;
}

function listPolicies(
  snapshot: StateSnapshot,
  args: Args<typeof Scaling_ListPolicies>,
  include: (object: { readonly Namespace: string }) => boolean,
): ScalingPolicyListStub[] {
  const found: ScalingPolicyListStub[] = [];
  for (const policy of snapshot.scalingPolicies(args.Prefix)) {
    const Namespace = policy.Target?.['Namespace'] ?? '';
    if (!include({ Namespace })) continue;
    if (args.Job !== '' && policy.Target?.['Job'] !== args.Job) continue;
    if (args.Type !== '' && policy.Type !== args.Type) continue;
    found.push(policyStub(policy));
  }
  return found;
}

function policyStub(policy: ScalingPolicy): ScalingPolicyListStub {
  const { ID, Enabled, Type, Target, CreateIndex, ModifyIndex } = policy;
  return { ID, Enabled, Type, Target, CreateIndex, ModifyIndex };
}
