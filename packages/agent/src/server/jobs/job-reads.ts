// SPDX-License-Identifier: MPL-2.0
// Job.*: reads.

import {
  type Deployment,
  type Job,
  Job_Allocations,
  Job_Deployments,
  Job_Evaluations,
  Job_GetActions,
  Job_GetJob,
  Job_GetJobSubmission,
  Job_GetJobVersions,
  Job_LatestDeployment,
  Job_List,
  Job_Summary,
  type JobAction,
  type JobListStub,
  Job as JobSchema,
  type JobSubmission,
  type JobSummary,
} from '@serai/api';
import { AppError } from '#base';
import { withoutSensitiveValues } from '#jobspec';
import { jobListStub, namespaceIdToken, paginate, sortedPage, withChildren } from '#model';
import { jobKey, type StateSnapshot } from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { namespaceOf, query, ReplyCache, totalOf } from '../core/query.ts';
import { allocListStub } from '../lists/alloc-stub.ts';
import { jobKeyOf, jobOrders } from '../lists/orders.ts';
import { checkHistorySize, VersionDiffs } from './version-diffs.ts';

// Cached job list stubs. Unchanged jobs keep the same stub object, so their encoded JSON can be reused.

const known = new WeakMap<Job, { readonly summary: JobSummary | null; readonly stub: JobListStub }>();

/**
 * Returns the summary of a job that the job list API shows, cached until the job or its allocation counts change. It is
 * frozen, which lets encoders cache it too.
 */
export function cachedJobStub(job: Job, summary: JobSummary | null): JobListStub {
  const kept = known.get(job);
  if (kept?.summary === summary) return kept.stub;
  const stub = Object.freeze(jobListStub(job, summary));
  known.set(job, { summary, stub });
  return stub;
}

const redactedSubmissions = new WeakMap<JobSubmission, JobSubmission>();

/** Returns a submission without its sensitive values. It is cached, because its files have to be parsed. */
function viewersSubmission(stored: JobSubmission): JobSubmission {
  const redacted = redactedSubmissions.get(stored) ?? withoutSensitiveValues(stored);
  redactedSubmissions.set(stored, redacted);
  return redacted;
}

/** Returns the RPC endpoints that read jobs and their versions, allocations, evaluations and deployments. */
export function jobReadEndpoints(context: CoreContext): readonly Endpoint[] {
  return [...jobLists(context), ...single(context), ...children(context)];
}

function jobLists(context: CoreContext): readonly Endpoint[] {
  const cache = new ReplyCache(['jobs', 'jobSummaries']);
  return [
    endpoint(Job_List, (args, rpc) =>
      query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        watch.table('jobs', 'jobSummaries');
        const include = rpc.guard.listFilter();
        const key = JSON.stringify([
          rpc.guard.cacheKey,
          args.Prefix,
          args.Filter,
          args.PerPage,
          args.NextToken,
          args.Reverse,
          args.Sort,
          args.Fields?.Meta,
        ]);
        const value = cache.get(snapshot, key, () => listJobs(snapshot, args, include));
        return { index: snapshot.lastChange('jobs', 'jobSummaries'), value };
      }),
    ),
  ];
}

type ListArgs = Parameters<Parameters<typeof endpoint<typeof Job_List>>[1]>[0];

/** Returns one page of job stubs. `include` filters jobs before paging. */
export function listJobs(
  snapshot: StateSnapshot,
  args: Omit<ListArgs, 'Sort'> & Partial<Pick<ListArgs, 'Sort'>>,
  include: (job: Job) => boolean,
): { Jobs: readonly JobListStub[]; NextToken: string; Total?: number } {
  const namespace = args.Namespace === '*' ? {} : { namespace: namespaceOf(args) };
  const jobs = snapshot.jobs({ ...namespace, prefix: args.Prefix });
  const { Sort: sort = '' } = args;
  const options = {
    perPage: args.PerPage,
    nextToken: args.NextToken,
    filter: args.Filter,
    schema: JobSchema,
    reverse: args.Reverse,
    include,
  };
  const page =
    sort === ''
      ? paginate<Job>(jobs, { ...options, tokenizer: namespaceIdToken })
      : sortedPage<Job>(jobs, { ...options, sort, orders: jobOrders, keyOf: jobKeyOf });
  const stubs = page.items.map((job) => {
    const stub = cachedJobStub(job, snapshot.jobSummary(job.Namespace, job.ID) ?? null);
    return args.Fields?.Meta ? { ...stub, Meta: job.Meta } : stub;
  });
  return { Jobs: stubs, NextToken: page.nextToken, ...totalOf(page) };
}

function single(context: CoreContext): readonly Endpoint[] {
  const diffs = new VersionDiffs();
  return [
    endpoint(Job_GetJob, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        watch.row('jobs', jobKey(namespace, args.JobID));
        const job = snapshot.job(namespace, args.JobID) ?? null;
        return { index: job?.ModifyIndex ?? snapshot.tableIndex('jobs'), value: { Job: job } };
      }),
    ),
    endpoint(Job_GetActions, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        watch.row('jobs', jobKey(namespace, args.JobID));
        const job = snapshot.job(namespace, args.JobID);
        if (!job) throw new AppError('not-found', 'job not found');
        return { index: job.ModifyIndex, value: { Actions: actionsOf(job) } };
      }),
    ),
    endpoint(Job_Summary, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        watch.row('jobSummaries', jobKey(namespace, args.JobID));
        const summary = snapshot.jobSummary(namespace, args.JobID) ?? null;
        return {
          index: summary?.ModifyIndex ?? snapshot.tableIndex('jobSummaries'),
          value: { JobSummary: summary && withChildren(summary) },
        };
      }),
    ),
    endpoint(Job_GetJobVersions, async (args, rpc) => {
      const reply = await query(context, { args, rpc }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        watch.row('jobs', jobKey(namespace, args.JobID)).table('jobVersions');
        const versions = snapshot.jobVersions(namespace, args.JobID);
        // An older version may have been marked stable, or the job may have been purged.
        const index = Math.max(
          versions[0]?.ModifyIndex ?? snapshot.tableIndex('jobs'),
          snapshot.tableIndex('jobVersions'),
        );
        return { index, value: { Versions: versions.length > 0 ? versions : null } };
      });
      const versions = reply.Versions ?? [];
      checkHistorySize(versions);
      const Diffs = args.Diffs ? await diffs.compute(versions, base(versions, args), rpc.signal) : null;
      return { ...reply, Diffs };
    }),
    endpoint(Job_GetJobSubmission, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('jobSubmissions');
        const submission = snapshot.jobSubmission(namespaceOf(args), args.JobID, args.Version) ?? null;
        // Whoever may submit the job needs all values to submit it again.
        const maySubmit = rpc.guard.has('submit-job') || rpc.guard.has('register-job');
        return {
          index: submission?.JobModifyIndex ?? snapshot.tableIndex('jobSubmissions'),
          value: { Submission: submission && !maySubmit ? viewersSubmission(submission) : submission },
        };
      }),
    ),
  ];
}

/** Returns the version to diff all versions against, or undefined to diff each against its predecessor. */
function base(versions: readonly Job[], args: Args<typeof Job_GetJobVersions>): Job | undefined {
  const { DiffVersion: number, DiffTagName: tag } = args;
  if (number === null && tag === '') return undefined;
  if (number !== null && tag !== '') {
    throw new AppError('invalid', 'can only compare to a version or to a tag: specify one of them');
  }
  const found = versions.find((job) => (tag === '' ? job.Version === number : job.VersionTag?.Name === tag));
  if (found || versions.length === 0) return found;
  const what = tag === '' ? `version ${number}` : `version with the tag ${JSON.stringify(tag)}`;
  throw new AppError('not-found', `job ${JSON.stringify(args.JobID)} has no ${what}`);
}

type JobQuery = { readonly Namespace: string; readonly JobID: string; readonly All?: boolean };

/** Whether a query lists the rows of purged jobs: with `?all`, or while no job has their ID, as in Nomad. */
const includesPurged = (snapshot: StateSnapshot, args: JobQuery): boolean =>
  args.All === true || !snapshot.job(namespaceOf(args), args.JobID);

const deploymentsOf = (snapshot: StateSnapshot, args: JobQuery): readonly Deployment[] =>
  includesPurged(snapshot, args)
    ? snapshot.deploymentsIncludingPurged(namespaceOf(args), args.JobID)
    : snapshot.deploymentsByJob(namespaceOf(args), args.JobID);

function children(context: CoreContext): readonly Endpoint[] {
  return [
    endpoint(Job_Allocations, (args, rpc) =>
      query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        watch.index('allocs', 'job', jobKey(namespace, args.JobID));
        const allocs = includesPurged(snapshot, args)
          ? snapshot.allocsIncludingPurged(namespace, args.JobID)
          : snapshot.allocsByJob(namespace, args.JobID);
        const fields = { resources: args.Resources === true, taskStates: true };
        return {
          index: snapshot.lastChange('allocs'),
          value: { Allocations: allocs.map((a) => allocListStub(a, fields)) },
        };
      }),
    ),
    endpoint(Job_Evaluations, (args, rpc) =>
      query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        watch.index('evals', 'job', jobKey(namespace, args.JobID));
        const evals = snapshot
          .evalsByJob(namespace, args.JobID)
          .toSorted((a, b) => b.CreateIndex - a.CreateIndex || (a.ID < b.ID ? -1 : 1));
        return { index: snapshot.lastChange('evals'), value: { Evaluations: evals } };
      }),
    ),
    endpoint(Job_Deployments, (args, rpc) =>
      query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        watch.index('deployments', 'job', jobKey(namespace, args.JobID));
        const deployments = deploymentsOf(snapshot, args);
        return { index: snapshot.lastChange('deployments'), value: { Deployments: deployments } };
      }),
    ),
    endpoint(Job_LatestDeployment, (args, rpc) =>
      query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        watch.index('deployments', 'job', jobKey(namespace, args.JobID));
        const latest = deploymentsOf(snapshot, { ...args, All: false })[0] ?? null;
        return {
          index: latest?.ModifyIndex ?? snapshot.lastChange('deployments'),
          value: { Deployment: latest },
        };
      }),
    ),
  ];
}

function actionsOf(job: Job): readonly JobAction[] {
  return (job.TaskGroups ?? []).flatMap((group) =>
    (group.Tasks ?? []).flatMap((task) =>
      (task.Actions ?? []).map((action) => ({
        ...action,
        TaskName: task.Name,
        TaskGroupName: group.Name,
      })),
    ),
  );
}
