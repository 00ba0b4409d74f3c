// SPDX-License-Identifier: MPL-2.0
// Derives a job's status and summary from its allocations and evaluations, and classifies jobs by kind.

import type { Allocation, Evaluation, Job, JobListStub, JobSummary, TaskGroupSummary } from '@serai/api';
import { isTerminal } from './alloc.ts';

/** The values of a job's `type`, which selects its scheduler. */
export const jobTypes = ['service', 'batch', 'system', 'sysbatch'] as const;
/** A job's `type`: `service`, `batch`, `system` or `sysbatch`. */
export type JobType = (typeof jobTypes)[number];

/** Whether a job type runs on every feasible node instead of `Count` times: `system` or `sysbatch`. */
export function isSystemLike(type: string): boolean {
  return type === 'system' || type === 'sysbatch';
}

/** Whether jobs of this type are rolled out by deployments, and therefore have an `update` block. */
export function isDeployedType(type: string): boolean {
  return type === 'service' || type === 'system';
}

/** Whether a job is periodic. Its launched children are not. */
export function isPeriodic(job: Pick<Job, 'Periodic'>): boolean {
  return job.Periodic !== null;
}

/**
 * Whether a periodic job is currently launched on its schedule. One that is also parameterized is not, but its
 * dispatched children are.
 */
export function isPeriodicActive(
  job: Pick<Job, 'Periodic' | 'Stop' | 'ParameterizedJob' | 'Dispatched'>,
): boolean {
  return job.Periodic?.Enabled === true && !job.Stop && !isParameterized(job);
}

/** Whether a job is a parameterized template for dispatch. Its dispatched children are not. */
export function isParameterized(job: Pick<Job, 'ParameterizedJob' | 'Dispatched'>): boolean {
  return job.ParameterizedJob !== null && !job.Dispatched;
}

/** Whether an evaluation is finished: complete, failed or canceled. */
export function isTerminalEval(evaluation: Pick<Evaluation, 'Status'>): boolean {
  return (
    evaluation.Status === 'complete' || evaluation.Status === 'failed' || evaluation.Status === 'canceled'
  );
}

/**
 * Derives a job's status from its allocations and evaluations. `pending`: nothing is placed yet. `running`: something
 * runs, or it is a system, periodic or parameterized job that is not stopped. `dead`: everything has finished. Pass
 * `evalsDeleted` when the last evaluation was just garbage collected.
 */
export function deriveJobStatus(
  job: Pick<Job, 'Type' | 'Stop' | 'Periodic' | 'ParameterizedJob' | 'Dispatched'>,
  allocs: Iterable<Pick<Allocation, 'DesiredStatus' | 'ClientStatus'>>,
  evals: Iterable<Pick<Evaluation, 'Status'>>,
  options: { evalsDeleted?: boolean } = {},
): 'pending' | 'running' | 'dead' {
  if (job.Type === 'system' || isPeriodic(job) || isParameterized(job)) {
    return job.Stop ? 'dead' : 'running';
  }
  let seen = options.evalsDeleted ?? false;
  for (const alloc of allocs) {
    if (!isTerminal(alloc)) return 'running';
    seen = true;
  }
  for (const evaluation of evals) {
    if (!isTerminalEval(evaluation)) return 'pending';
    seen = true;
  }
  return seen ? 'dead' : 'pending';
}

/** The summary of a group without allocations. */
export const emptyGroupSummary: TaskGroupSummary = {
  Queued: 0,
  Complete: 0,
  Failed: 0,
  Running: 0,
  Starting: 0,
  Lost: 0,
  Unknown: 0,
};

/**
 * Returns the job summary counter that an allocation counts toward, or undefined if it was stopped before its client
 * saw it.
 */
export function summaryCounter(
  alloc: Pick<Allocation, 'DesiredStatus' | 'ClientStatus'>,
): Exclude<keyof TaskGroupSummary, 'Queued'> | undefined {
  switch (alloc.ClientStatus) {
    case 'pending':
      return isTerminal(alloc) ? undefined : 'Starting';
    case 'running':
      return 'Running';
    case 'complete':
      return 'Complete';
    case 'failed':
      return 'Failed';
    case 'lost':
      return 'Lost';
    case 'unknown':
      return 'Unknown';
    default:
      return undefined;
  }
}

/**
 * The data from which a job summary (allocation counts per task group) is computed, such as the job and its
 * allocations' statuses.
 */
export interface SummaryInput {
  readonly job: Pick<Job, 'ID' | 'Namespace' | 'TaskGroups' | 'Periodic' | 'ParameterizedJob' | 'Dispatched'>;
  readonly allocs: Iterable<Pick<Allocation, 'TaskGroup' | 'DesiredStatus' | 'ClientStatus'>>;
  /** The number of allocations that the latest evaluation could not place, by task group. */
  readonly queued?: Readonly<Record<string, number>> | null;
  /** statuses of the children of a periodic or parameterized job */
  readonly childStatuses?: Iterable<string>;
  readonly createIndex: number;
  readonly modifyIndex: number;
}

/** Computes a job summary from scratch, to reconcile summaries and to test the incremental updates. */
export function jobSummaryFor(input: SummaryInput): JobSummary {
  const summary: Record<string, Record<keyof TaskGroupSummary, number>> = {};
  for (const group of input.job.TaskGroups ?? [])
    summary[group.Name] = { ...emptyGroupSummary, Queued: input.queued?.[group.Name] ?? 0 };
  for (const alloc of input.allocs) {
    const counter = summaryCounter(alloc);
    if (!counter) continue;
    const group = summary[alloc.TaskGroup] ?? { ...emptyGroupSummary };
    summary[alloc.TaskGroup] = { ...group, [counter]: group[counter] + 1 };
  }
  return {
    JobID: input.job.ID,
    Namespace: input.job.Namespace,
    Summary: summary,
    Children:
      isPeriodic(input.job) || isParameterized(input.job) ? countChildren(input.childStatuses ?? []) : null,
    CreateIndex: input.createIndex,
    ModifyIndex: input.modifyIndex,
  };
}

/** Counts the children of a periodic or parameterized job by status. */
export function countChildren(statuses: Iterable<string>): NonNullable<JobSummary['Children']> {
  const count = { Pending: 0, Running: 0, Dead: 0 };
  for (const status of statuses) {
    if (status === 'pending') count.Pending += 1;
    else if (status === 'running') count.Running += 1;
    else count.Dead += 1;
  }
  return count;
}

/** Returns a job summary with child counts, zero if necessary, because API clients expect them for every job. */
export function withChildren(summary: JobSummary): JobSummary {
  return summary.Children ? summary : { ...summary, Children: countChildren([]) };
}

/** Converts a job to the stub that job listings return. */
export function jobListStub(job: Job, summary: JobSummary | null): JobListStub {
  return {
    ID: job.ID,
    ParentID: job.ParentID,
    ...(job.OneOff && { OneOff: true }),
    Name: job.Name,
    Namespace: job.Namespace,
    Datacenters: job.Datacenters,
    NodePool: job.NodePool,
    Multiregion: job.Multiregion,
    Type: job.Type,
    Priority: job.Priority,
    Periodic: isPeriodic(job),
    ParameterizedJob: isParameterized(job),
    Stop: job.Stop,
    Status: job.Status,
    StatusDescription: job.StatusDescription,
    JobSummary: summary && withChildren(summary),
    CreateIndex: job.CreateIndex,
    ModifyIndex: job.ModifyIndex,
    JobModifyIndex: job.JobModifyIndex,
    SubmitTime: job.SubmitTime,
  };
}
