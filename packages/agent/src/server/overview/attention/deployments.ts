// SPDX-License-Identifier: MPL-2.0
// Attention issues for deployments.

import type { Deployment, DeploymentState, Job } from '@serai/api';
import { shellQuote } from '#base';
import { findTaskGroup, jobSpecChanged, restoredVersion } from '#model';
import { awaitsPromotion } from '#state';
import { lastFailure } from './failures.ts';
import type { Issue } from './issue.ts';
import { type JobView, jobCommand, jobIssueSubject } from './job-view.ts';

/**
 * Returns a problem for the operator's attention list if a job's current deployment failed, is unhealthy, is paused or
 * awaits promotion.
 */
export function deploymentIssues(view: JobView): readonly Issue[] {
  return [...currentDeploymentIssues(view), ...rolledBack(view)];
}

/** How long an automatic rollback is reported, in milliseconds. */
const rolledBackMs = 3_600_000;
/** How long healthy canaries wait for promotion before a notification is sent, in milliseconds. */
const promotionAlertDelayMs = 60_000;

/** Whether a version of a job differs from the one before it in its counts, and in nothing else. */
function isScaled(job: Job, before: Job): boolean {
  const TaskGroups = (before.TaskGroups ?? []).map((group) => ({
    ...group,
    Count: findTaskGroup(job, group.Name)?.Count ?? 0,
  }));
  return jobSpecChanged(before, job) && !jobSpecChanged({ ...before, TaskGroups }, job);
}

/** Returns the automatic rollback that created the job's current version. Scaling since then has not fixed its cause. */
function lastRollback({ state, job }: JobView): { previous: Deployment; restored: Job } | undefined {
  const failures = state.deploymentsByJob(job.Namespace, job.ID).filter(({ Status }) => Status === 'failed');
  const versions = failures.length > 0 ? state.jobVersions(job.Namespace, job.ID) : [];
  for (const [at, restored] of versions.entries()) {
    const previous = failures.find((deployment) => restoredVersion(restored, deployment) !== undefined);
    if (previous) return { previous, restored };
    const before = versions[at + 1];
    if (!before || !isScaled(restored, before)) break;
  }
  return undefined;
}

/** Reports the failed deployment whose automatic rollback is still in effect. */
function rolledBack(view: JobView): readonly Issue[] {
  const rollback = lastRollback(view);
  if (!rollback) return [];
  const { job } = view;
  const { previous, restored } = rollback;
  const sinceMs = restored.SubmitTime / 1e6;
  return [
    {
      ...jobIssueSubject(job),
      kind: 'deployment-rolled-back',
      severity: 'medium',
      what: `Version ${previous.JobVersion} of ${job.ID} failed and was rolled back to version ${restoredVersion(restored, previous)}`,
      why: reason(view, previous),
      next: 'fix the error, then deploy again',
      command: jobCommand('job deployments', job),
      sinceMs,
      goneMs: sinceMs + rolledBackMs,
    },
  ];
}

function currentDeploymentIssues(view: JobView): readonly Issue[] {
  const { state, job } = view;
  const latest = state.latestDeployment(job.Namespace, job.ID);
  if (!latest || latest.JobCreateIndex !== job.CreateIndex || latest.JobVersion !== job.Version) return [];
  const groups = Object.values(latest.TaskGroups ?? {});
  switch (latest.Status) {
    case 'failed':
      return [failed(view, latest, groups)];
    case 'paused':
      return [waiting(view, latest, { kind: 'deployment-paused', verb: 'resume' })];
    case 'running':
      if (groups.some((group) => awaitsPromotion(state, group))) return [unpromoted(view, latest)];
      return groups.some(({ UnhealthyAllocs }) => UnhealthyAllocs > 0)
        ? [unhealthy(view, latest, groups)]
        : [];
    default:
      return [];
  }
}

const sum = (groups: readonly DeploymentState[], field: 'HealthyAllocs' | 'DesiredTotal'): number =>
  groups.reduce((total, group) => total + group[field], 0);

function failed(view: JobView, latest: Deployment, groups: readonly DeploymentState[]): Issue {
  const { state, job, live } = view;
  const good = state
    .jobVersions(job.Namespace, job.ID)
    .find(({ Version, Stable }) => Stable && Version < job.Version);
  const runs = live.some(({ ClientStatus }) => ClientStatus === 'running');
  return {
    ...jobIssueSubject(job),
    kind: 'deployment-failed',
    severity: runs ? 'medium' : 'high',
    what: `Deployment of ${job.ID} version ${job.Version} failed`,
    why: `${sum(groups, 'HealthyAllocs')} of ${sum(groups, 'DesiredTotal')} allocations are healthy; ${reason(view, latest)}`,
    next: good
      ? `roll back to version ${good.Version}, the last stable version`
      : 'fix the error, then deploy again',
    command: good ? `${jobCommand('job revert', job)} ${good.Version}` : jobCommand('job status', job),
    sinceMs: job.SubmitTime / 1e6,
  };
}

/** Returns the latest allocation failure, or else the deployment's status description. */
function reason({ allocs }: JobView, { ID, StatusDescription }: Deployment): string {
  const failures = allocs
    .filter((alloc) => alloc.DeploymentID === ID && alloc.DeploymentStatus?.Healthy === false)
    .flatMap((alloc) => lastFailure(alloc) ?? [])
    .sort((a, b) => b.atMs - a.atMs);
  const [last] = failures;
  return last ? `task ${last.task}: ${last.text}` : StatusDescription;
}

function waiting(
  { job }: JobView,
  { ID }: Deployment,
  { kind, verb }: { readonly kind: string; readonly verb: 'promote' | 'resume' },
): Issue {
  const isPromotion = verb === 'promote';
  return {
    ...jobIssueSubject(job),
    kind,
    severity: isPromotion ? 'medium' : 'low',
    what: `Deployment of ${job.ID} version ${job.Version} ${isPromotion ? 'needs promotion' : 'is paused'}`,
    why: isPromotion ? 'its canaries are healthy' : 'a user paused it',
    next: isPromotion ? 'promote or fail the deployment' : 'resume or fail the deployment',
    command: `serai deployment ${verb} -namespace=${job.Namespace} ${shellQuote(ID.slice(0, 8))}`,
    sinceMs: job.SubmitTime / 1e6,
  };
}

/** Whoever deployed the job gets time to try its canaries before others are notified. */
function unpromoted(view: JobView, latest: Deployment): Issue {
  const issue = waiting(view, latest, { kind: 'deployment-promote', verb: 'promote' });
  const healthyMs = view.allocs
    .filter(({ DeploymentID, DeploymentStatus }) => DeploymentID === latest.ID && DeploymentStatus?.Canary)
    .map(({ DeploymentStatus }) => Date.parse(DeploymentStatus?.Timestamp ?? '') || 0);
  return { ...issue, notifyFromMs: Math.max(issue.sinceMs, ...healthyMs) + promotionAlertDelayMs };
}

function unhealthy(view: JobView, latest: Deployment, groups: readonly DeploymentState[]): Issue {
  const { job } = view;
  const due = groups.map(({ RequireProgressBy }) => Date.parse(RequireProgressBy)).filter((ms) => ms > 0);
  return {
    ...jobIssueSubject(job),
    kind: 'deployment-unhealthy',
    severity: 'medium',
    what: `Deployment of ${job.ID} version ${job.Version} is unhealthy`,
    why: `${sum(groups, 'HealthyAllocs')} of ${sum(groups, 'DesiredTotal')} allocations are healthy; ${reason(view, latest)}`,
    next: 'check the task logs, or fail the deployment',
    command: `serai deployment status -namespace=${job.Namespace} ${shellQuote(latest.ID.slice(0, 8))}`,
    sinceMs: job.SubmitTime / 1e6,
    ...(due.length > 0 ? { untilMs: Math.min(...due) } : {}),
  };
}
