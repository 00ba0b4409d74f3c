// SPDX-License-Identifier: MPL-2.0
// Attention issues for deployments.

import type { Deployment, DeploymentState, Job } from '@serai/api';
import { shellQuote } from '#base';
import { composeCommand, findTaskGroup, isProjectJob, jobSpecChanged, restoredVersion } from '#model';
import { awaitsPromotion, deploymentOfVersion, findProject, releaseFailure } from '#state';
import { failureCause } from '../../deployments/failure-cause.ts';
import { lastFailure } from '../status/failures.ts';
import type { JobView } from '../status/service.ts';
import type { Issue } from './issue.ts';
import { jobCommand, jobIssueSubject, statusCommand } from './job-words.ts';
import { ofKind } from './kinds.ts';
import { rollbackTarget } from './releases.ts';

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

const projectOf = ({ state, job }: JobView) => findProject(state, job.Namespace, job.ID);

/** Names the deployment of a job version. In a project, a scaling or a restart has no release number. */
function titleOf(view: JobView, version = view.job.Version): string {
  const { job } = view;
  if (!isProjectJob(job)) return `Deployment of ${job.ID} version ${version}`;
  const release = projectOf(view)?.Releases.findLast(({ JobVersion }) => JobVersion === version);
  return release ? `Release ${release.Number} of ${job.ID}` : `A change to ${job.ID}`;
}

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
  // Stored alerts have this text in their key.
  const part = `Version ${previous.JobVersion} of ${job.ID} failed and was rolled back to version ${restoredVersion(restored, previous)}`;
  const project = isProjectJob(job) ? projectOf(view) : undefined;
  return [
    {
      ...jobIssueSubject(job),
      ...ofKind('deployment-rolled-back'),
      part,
      what: project
        ? `${titleOf(view, previous.JobVersion)} failed and was rolled back to release ${project.Current}`
        : part,
      why: reason(view, previous),
      next: 'fix the error, then deploy again',
      command: project ? composeCommand(job, 'rollback -list') : jobCommand('job deployments', job),
      sinceMs,
      goneMs: sinceMs + rolledBackMs,
    },
  ];
}

function currentDeploymentIssues(view: JobView): readonly Issue[] {
  const { state, job } = view;
  const latest = deploymentOfVersion(state, job);
  if (!latest) return [];
  const groups = Object.values(latest.TaskGroups ?? {});
  switch (latest.Status) {
    case 'failed':
      return [failed(view, latest, groups)];
    case 'paused':
      return [waiting(view, latest, 'resume')];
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

const progressText = (job: Job, groups: readonly DeploymentState[]): string =>
  `${sum(groups, 'HealthyAllocs')} of ${sum(groups, 'DesiredTotal')} ${isProjectJob(job) ? 'instances' : 'allocations'} are healthy`;

function failed(view: JobView, latest: Deployment, groups: readonly DeploymentState[]): Issue {
  const { job, live } = view;
  const good = rollbackTarget(view);
  const runs = live.some(({ ClientStatus }) => ClientStatus === 'running');
  return {
    ...jobIssueSubject(job),
    kind: 'deployment-failed',
    severity: runs ? 'medium' : 'high',
    // Stored alerts have this text in their key.
    part: `Deployment of ${job.ID} version ${job.Version} failed`,
    what: `${titleOf(view)} failed`,
    why: `${progressText(job, groups)}; ${reason(view, latest)}`,
    next: good ? `roll back to ${good.name}, the last stable one` : 'fix the error, then deploy again',
    command: good?.command ?? statusCommand(job),
    sinceMs: job.SubmitTime / 1e6,
  };
}

/** Returns the latest allocation failure, or else the deployment's status description. */
function reason(view: JobView, deployment: Deployment): string {
  const { ID, StatusDescription } = deployment;
  const { job, allocs } = view;
  const unhealthy = allocs.filter(
    (alloc) => alloc.DeploymentID === ID && alloc.DeploymentStatus?.Healthy === false,
  );
  const [last] = unhealthy.flatMap((alloc) => lastFailure(alloc) ?? []).sort((a, b) => b.atMs - a.atMs);
  if (!isProjectJob(job)) return last ? `task ${last.task}: ${last.text}` : StatusDescription;
  if (last) return `service ${last.task}: ${last.text}`;
  return unhealthy[0]
    ? [`service ${unhealthy[0].TaskGroup} did not become healthy`, failureCause(unhealthy[0])]
        .filter(Boolean)
        .join(': ')
    : releaseFailure(projectOf(view), deployment);
}

function waiting(view: JobView, { ID }: Deployment, verb: 'promote' | 'resume'): Issue {
  const { job } = view;
  const isPromotion = verb === 'promote';
  return {
    ...jobIssueSubject(job),
    ...ofKind(isPromotion ? 'deployment-promote' : 'deployment-paused'),
    what: `${titleOf(view)} ${isPromotion ? 'needs promotion' : 'is paused'}`,
    why: isPromotion ? 'its canaries pass their health checks' : 'a user paused it',
    next: isPromotion ? 'promote or fail the deployment' : 'resume or fail the deployment',
    command: `serai deployment ${verb} -namespace=${job.Namespace} ${shellQuote(ID.slice(0, 8))}`,
    sinceMs: job.SubmitTime / 1e6,
  };
}

/** Whoever deployed the job gets time to try its canaries before others are notified. */
function unpromoted(view: JobView, latest: Deployment): Issue {
  const issue = waiting(view, latest, 'promote');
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
    ...ofKind('deployment-unhealthy'),
    what: `${titleOf(view)} is unhealthy`,
    why: `${progressText(job, groups)}; ${reason(view, latest)}`,
    next: isProjectJob(job) ? 'check the logs' : 'check the task logs, or fail the deployment',
    command: isProjectJob(job)
      ? statusCommand(job)
      : `serai deployment status -namespace=${job.Namespace} ${shellQuote(latest.ID.slice(0, 8))}`,
    sinceMs: job.SubmitTime / 1e6,
    ...(due.length > 0 ? { untilMs: Math.min(...due) } : {}),
  };
}
