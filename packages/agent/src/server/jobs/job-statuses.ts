// SPDX-License-Identifier: MPL-2.0
// Job.Statuses: dashboard summaries of many jobs.

import { type Allocation, type Job, Job_Statuses, Job as JobSchema, type JobStatusesJob } from '@serai/api';
import { AppError } from '#base';
import { isParameterized, isPeriodic, modifyIndexToken, paginate, sortedPage } from '#model';
import { isTerminalDeployment, type StateSnapshot } from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { query, totalOf } from '../core/query.ts';
import { jobKeyOf, jobOrders } from '../lists/orders.ts';

/** Maximum number of jobs that one Job.Statuses request may name. */
export const maxNamedJobs = 1_000;

/** Returns the Job.Statuses endpoint, which summarizes many jobs in one response. */
export function jobStatusesEndpoints(context: CoreContext): readonly Endpoint[] {
  return [
    endpoint(Job_Statuses, (args, rpc) => {
      const named = args.Jobs ?? [];
      if (named.length > maxNamedJobs) {
        throw new AppError(
          'limit',
          `too many jobs in one request: ${named.length} (the limit is ${maxNamedJobs})`,
        );
      }
      return query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('jobs', 'allocs', 'deployments');
        return {
          index: snapshot.tableIndex('jobs', 'allocs', 'deployments'),
          value: statuses(snapshot, args, rpc.guard.listFilter()),
        };
      });
    }),
  ];
}

function statuses(
  snapshot: StateSnapshot,
  args: Args<typeof Job_Statuses>,
  include: (job: Job) => boolean,
): { Jobs: readonly JobStatusesJob[]; NextToken: string; Total?: number } {
  const { Sort: sort } = args;
  const options = {
    perPage: args.PerPage,
    nextToken: args.NextToken,
    filter: args.Filter,
    schema: JobSchema,
    include: (job: Job) => include(job) && job.ID.startsWith(args.Prefix),
  };
  const wanted = wantedJobs(snapshot, args);
  const page =
    sort === ''
      ? // The newest change comes first, unless the caller wants it last.
        paginate<Job>(wanted, { ...options, reverse: !args.Reverse, tokenizer: modifyIndexToken })
      : sortedPage<Job>(wanted, {
          ...options,
          reverse: args.Reverse,
          sort,
          orders: jobOrders,
          keyOf: jobKeyOf,
        });
  const Jobs = page.items.map((job) => statusOfJob(snapshot, job));
  return { Jobs, NextToken: page.nextToken, ...totalOf(page) };
}

/** Returns the requested jobs, by default ordered by ModifyIndex, namespace and ID. */
function wantedJobs(snapshot: StateSnapshot, args: Args<typeof Job_Statuses>): Job[] {
  const named = args.Jobs ?? [];
  const found =
    named.length > 0
      ? named.flatMap(({ Namespace, ID }) => snapshot.job(Namespace === '' ? 'default' : Namespace, ID) ?? [])
      : [...snapshot.jobs()].filter((job) => args.IncludeChildren || job.ParentID === '');
  if (args.Sort !== '') return [...new Set(found)];
  return [...new Set(found)].sort((a, b) =>
    modifyIndexToken.compare(modifyIndexToken.of(a), modifyIndexToken.of(b)),
  );
}

function statusOfJob(snapshot: StateSnapshot, job: Job): JobStatusesJob {
  const allocs = snapshot.allocsByJob(job.Namespace, job.ID);
  const hasChildren = isPeriodic(job) || isParameterized(job);
  const children = hasChildren ? snapshot.jobsByParent(job.Namespace, job.ID) : [];
  return {
    ID: job.ID,
    Namespace: job.Namespace,
    Name: job.Name,
    Type: job.Type,
    NodePool: job.NodePool,
    Datacenters: job.Datacenters,
    Priority: job.Priority,
    Version: job.Version,
    Stop: job.Stop,
    SubmitTime: job.SubmitTime,
    ModifyIndex: job.ModifyIndex,
    ParentID: job.ParentID,
    Status: job.Status,
    IsPack: job.Meta?.['pack.name'] !== undefined,
    GroupCountSum: (job.TaskGroups ?? []).reduce((sum, group) => sum + group.Count, 0),
    ChildStatuses: hasChildren ? children.map(({ Status }) => Status) : null,
    Allocs: allocs.map(allocStatus),
    LatestDeployment: latestDeployment(snapshot, job),
  };
}

function allocStatus(alloc: Allocation): NonNullable<JobStatusesJob['Allocs']>[number] {
  return {
    ID: alloc.ID,
    Group: alloc.TaskGroup,
    ClientStatus: alloc.ClientStatus,
    NodeID: alloc.NodeID,
    DeploymentStatus: {
      Canary: alloc.DeploymentStatus?.Canary ?? false,
      Healthy: alloc.DeploymentStatus?.Healthy ?? null,
    },
    JobVersion: alloc.Job?.Version ?? 0,
    FollowupEvalID: alloc.FollowupEvalID ?? '',
    HasPausedTask: false,
  };
}

function latestDeployment(snapshot: StateSnapshot, job: Job): JobStatusesJob['LatestDeployment'] {
  const latest = snapshot.latestDeployment(job.Namespace, job.ID);
  if (!latest) return null;
  const groups = Object.values(latest.TaskGroups ?? {});
  return {
    ID: latest.ID,
    IsActive: !isTerminalDeployment(latest),
    JobVersion: latest.JobVersion,
    Status: latest.Status,
    StatusDescription: latest.StatusDescription,
    AllAutoPromote: groups.every((group) => group?.AutoPromote ?? false),
    RequiresPromotion: groups.some((group) => (group?.DesiredCanaries ?? 0) > 0 && !group?.Promoted),
  };
}
