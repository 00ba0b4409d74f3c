// SPDX-License-Identifier: MPL-2.0
// Attention issues for one job. They are cached until its rows change, so nothing here reads the clock.

import type { Allocation, Job } from '@serai/api';
import {
  composeCommand,
  isAllocRestartPending,
  isAllocRestartRetried,
  isProjectJob,
  isScheduledRun,
} from '#model';
import type { StateReader } from '#state';
import { failedRetry, finalFailure } from '../../evals/scheduling-status.ts';
import { mayOutliveAgent } from '../../services/backends.ts';
import { slowStartMs } from '../status/absence.ts';
import { truncateMessage } from '../status/failures.ts';
import { type JobView, jobView } from '../status/service.ts';
import { type ServiceReport, serviceReports } from '../status/status.ts';
import { deploymentIssues } from './deployments.ts';
import { type Issue, isSuppressed, onlyService } from './issue.ts';
import { instancesText, jobCommand, jobIssueSubject } from './job-words.ts';
import { ofKind } from './kinds.ts';
import { serviceIssues } from './services.ts';

/** How long a failed batch job is reported, in milliseconds. */
const batchMs = 24 * 3_600_000;
/** Time that the CLI has to print a failed one-off run and stop its job before an alert is sent, in milliseconds. */
const oneOffAlertDelayMs = 30_000;

/**
 * Returns a job's problems that need an operator's attention: failing services, unplaced and slow allocations, and
 * failed evaluations and deployments.
 */
export function jobIssues(
  state: StateReader,
  job: Job,
  view = jobView(state, job),
  reports = serviceReports(view),
): readonly Issue[] {
  if (job.Stop) return [];
  const found = [
    unplacedIssue(view, reports),
    ...reports.flatMap(serviceIssues),
    failedBatchIssue(job, reports),
    failedRestartIssue(view),
    slowStartIssue(view),
    evaluationIssue(view),
    ...deploymentIssues(view),
  ].filter((issue) => issue !== undefined);
  return found.filter((issue) => !isSuppressed(issue, found));
}

/** All of a job's unplaced services are one issue, since they often have one cause, such as a lost machine. */
function unplacedIssue({ state, job, live }: JobView, reports: readonly ServiceReport[]): Issue | undefined {
  const all = reports
    .flatMap(({ service, unplaced }) => (unplaced ? { ...unplaced, service } : []))
    .sort((a, b) => (a.service.name < b.service.name ? -1 : 1));
  const first = all.find(({ status }) => status === 'down') ?? all[0];
  if (!first) return undefined;

  const { name, group, allocs } = first.service;
  const byGroup = new Map(all.map(({ service, instances }) => [service.group, instances]));
  const count = byGroup.values().reduce((sum, instances) => sum + instances, 0);
  const service = onlyService(all.map((each) => each.service.name));
  const noun = isProjectJob(job) ? 'service' : 'group';
  const more = all.filter(({ status }) => status === 'down').length - 1;
  const subject = more > 0 ? `${noun} ${name} and ${more} more` : `${noun} ${name}`;
  // Its task may have outlived its agent.
  const verb = allocs.some((alloc) => mayOutliveAgent(state, alloc)) ? 'may be' : more > 0 ? 'are' : 'is';
  const isNamed = first.status === 'down' && (live.length > 0 || isProjectJob(job));
  return {
    ...jobIssueSubject(job),
    service,
    kind: 'job-unplaced',
    severity: first.status === 'down' ? 'high' : 'medium',
    what: `${instancesText(job, count)} of ${job.ID} can't be placed${isNamed ? `, so ${subject} ${verb} down` : ''}`,
    why: '',
    next: '',
    command: isProjectJob(job) ? composeCommand(job, 'ps') : jobCommand('job placement', job),
    sinceMs: first.sinceMs,
    ...(all.every(({ fromMs }) => fromMs) && { fromMs: first.sinceMs + slowStartMs }),
    count,
    detail: (source) => source.placement(job.Namespace, job.ID, group.Name),
  };
}

/** Reports a batch job with failed allocations that won't be rescheduled. */
function failedBatchIssue(job: Job, reports: readonly ServiceReport[]): Issue | undefined {
  if ((job.Type !== 'batch' && job.Type !== 'sysbatch') || isScheduledRun(job)) return undefined;
  const failed = reports.flatMap(({ givenUp }) => givenUp ?? []).sort((a, b) => b.sinceMs - a.sinceMs);
  if (!failed[0]) return undefined;
  const { detail, sinceMs } = failed[0];
  return {
    ...jobIssueSubject(job),
    ...ofKind('job-failed'),
    what: `${job.ParentID === '' ? job.ID : `A launch of ${job.ParentID}`} failed`,
    why: detail,
    next: 'fix the error, then run the job again',
    command: jobCommand('job status', job),
    sinceMs,
    count: failed.reduce((sum, { instances }) => sum + instances, 0),
    goneMs: sinceMs + batchMs,
    ...(job.OneOff ? { notifyFromMs: sinceMs + oneOffAlertDelayMs } : {}),
  };
}

/** An allocation whose tasks start again after a reboot is timed from its last report, not from its creation. */
function pendingSinceMs({ TaskStates, CreateTime, ModifyTime }: Allocation): number {
  const hasRun = Object.values(TaskStates ?? {}).some(
    ({ State, StartedAt, Events }) =>
      State === 'pending' && (Date.parse(StartedAt) > 0 || Events?.some(({ Type }) => Type === 'Started')),
  );
  return (hasRun ? ModifyTime : CreateTime) / 1e6;
}

function slowStartIssue({ job, allocs, live }: JobView): Issue | undefined {
  const slow = live.filter(
    ({ ClientStatus, TaskStates }) =>
      ClientStatus === 'pending' && Object.values(TaskStates ?? {}).every(({ Restarts }) => Restarts === 0),
  );
  const [first] = slow.toSorted((a, b) => pendingSinceMs(a) - pendingSinceMs(b));
  if (!first) return undefined;
  const sinceMs = pendingSinceMs(first);
  const [task, state] =
    Object.entries(first.TaskStates ?? {}).find(([, { State }]) => State === 'pending') ?? [];
  const lastEvent = state?.Events?.at(-1);
  const own = allocs.filter(({ TaskGroup }) => TaskGroup === first.TaskGroup);
  // It replaces an allocation, and no other of its group runs.
  const isOutage =
    job.Type === 'service' &&
    first.PreviousAllocation !== '' &&
    !own.some(({ ClientStatus }) => ClientStatus === 'running');
  return {
    ...jobIssueSubject(job),
    service: onlyService(slow.map(({ TaskGroup }) => TaskGroup)),
    kind: 'alloc-starting',
    severity: isOutage ? 'high' : 'medium',
    what: `${instancesText(job, slow.length)} of ${job.ID} ${slow.length === 1 ? 'is' : 'are'} slow to start`,
    why:
      task === undefined || !lastEvent
        ? `node ${first.NodeName} has not started it yet`
        : `${isProjectJob(job) ? 'service' : 'task'} ${task}: ${truncateMessage(lastEvent.DisplayMessage || lastEvent.Type)}`,
    next: 'check its events',
    command: `serai alloc status ${first.ID.slice(0, 8)}`,
    sinceMs,
    fromMs: sinceMs + slowStartMs,
    count: slow.length,
  };
}

/** Reports an evaluation that has failed for good, or whose retry has failed too. */
export function evaluationIssue({ state, job }: Pick<JobView, 'state' | 'job'>): Issue | undefined {
  const evals = state.evalsByJob(job.Namespace, job.ID);
  const failed = failedRetry(evals) ?? finalFailure(evals, job.JobModifyIndex);
  if (!failed) return undefined;
  return {
    ...jobIssueSubject(job),
    ...ofKind('evaluation-failed'),
    what: `An evaluation of ${job.ID} failed`,
    why: failed.StatusDescription || 'no reason was reported',
    next: 'evaluate the job again',
    command: jobCommand('job eval', job),
    sinceMs: failed.ModifyTime / 1e6,
  };
}

/**
 * Reports a changed template whose surge replacement failed. The old allocations stay healthy, so nothing else shows
 * that they still use the old values.
 */
function failedRestartIssue({ job, live }: Pick<JobView, 'job' | 'live'>): Issue | undefined {
  for (const alloc of live) {
    const { Restart } = alloc.DesiredTransition;
    const isFailing = isAllocRestartRetried(alloc) || (Restart?.Failures && isAllocRestartPending(alloc));
    if (!Restart || !isFailing) continue;
    return {
      ...jobIssueSubject(job),
      ...ofKind('restart-failed'),
      what: `${job.ID} still runs with the old values of a changed template`,
      why: `the rolling restart of an allocation failed: ${Restart.Description || 'it is being retried'}`,
      next: 'fix the error, then wait for the next retry or restart the job',
      command: jobCommand('job restart', job),
      sinceMs: alloc.ModifyTime / 1e6,
    };
  }
  return undefined;
}
