// SPDX-License-Identifier: MPL-2.0
// State operations that advance, promote, fail and roll back an active deployment.

import type { Allocation, Deployment, Evaluation, Job } from '@serai/api';
import {
  deploysVersion,
  findTaskGroup,
  groupLabel,
  hasEnoughHealthy,
  hasFinished,
  isComposeJob,
  isProven,
  isSameRelease,
  isServerTerminal,
  isTerminal,
  jobSpecChanged,
  mustStopBetween,
  projectLock,
  rollbackSuffix,
  runningMigration,
  runsOnce,
  withRevertedRelease,
} from '#model';
import { hasRescheduleAttempts, isCanarying } from '#scheduler';
import {
  healthyCanaries,
  holdRolledBackJob,
  isTerminalDeployment,
  openOperations,
  promoteDeployment,
  type StateReader,
  type Tx,
  updateAllocDesiredTransition,
  updateDeploymentStatus,
  upsertEvals,
  upsertJob,
  withScope,
} from '#state';
import { rerunErrors } from '../admission/rerun.ts';
import type { Stamp } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import { withFailureCause } from './failure-cause.ts';

/** Status description of a deployment that missed its progress deadline. */
export const failedByProgress = 'Failed due to progress deadline';
/** Returns the status description of a deployment that failed because of unhealthy allocations. */
export const failedByAllocation = (job: Job | undefined): string =>
  `Failed due to unhealthy ${isComposeJob(job) ? 'instances' : 'allocations'}`;
/** Status description of a deployment that a user marked as failed. */
export const failedByUser = 'Deployment marked as failed';

const deploymentTrigger = 'deployment-watcher';

/** The time, UUID source and job version limit for the state writes that advance or fail a deployment. */
export interface DeploymentStepOptions {
  /** Number of job versions to keep (`job_tracked_versions`). */
  readonly trackedVersions: number;
  readonly stamp: Stamp;
}

/** Returns the job if this deployment belongs to its current version. */
export function jobOf(state: StateReader, deployment: Deployment): Job | undefined {
  const job = state.job(deployment.Namespace, deployment.JobID);
  return job && !job.Stop && deploysVersion(deployment, job) ? job : undefined;
}

/**
 * Reacts to a change in allocation health: fails or promotes the deployment, or allows rescheduling, and creates an
 * evaluation. Does nothing if the deployment has ended or its job has a newer version.
 */
export function advanceDeployment(tx: Tx, deploymentId: string, options: DeploymentStepOptions): void {
  const deployment = tx.deployment(deploymentId);
  if (!deployment || isTerminalDeployment(deployment)) return;
  const job = jobOf(tx, deployment);
  if (!job) return;
  const { stamp } = options;
  const fail = (description: string, cause: Allocation): void => {
    // The rollback would kill a migration. Its end advances the deployment again.
    if (
      isComposeJob(job) &&
      runningMigration(tx.allocsByDeployment(deploymentId).filter((each) => !isFailedRun(each)))
    )
      return;
    failDeployment(tx, { deployment, description: withFailureCause(description, cause) }, options);
  };
  const run = job.Release ? tx.allocsByDeployment(deploymentId).find(isFailedRun) : undefined;
  if (run) {
    fail(failedRunDescription(run), run);
    return;
  }
  const unhealthy = unhealthyAllocs(tx, deployment);
  // If an unhealthy allocation can't be replaced, waiting for the deadline would only prolong the outage.
  const isFinal = (alloc: Allocation): boolean =>
    job.Type === 'system' ||
    (isComposeJob(job) && !isTerminal(alloc)) ||
    (!isServerTerminal(alloc) && !hasRescheduleAttempts(alloc, stamp.nowNs));
  const fatal =
    unhealthy.find((alloc) => isFinal(alloc) || deadlineOf(deployment, alloc) === 0) ??
    failedForGood(tx, deployment, stamp.nowNs);
  if (fatal) {
    fail(failedByAllocation(job), fatal);
    return;
  }
  const evals = [
    jobEvaluation(
      job,
      { triggeredBy: deploymentTrigger, priority: deployment.EvalPriority, deploymentId },
      stamp,
    ),
  ];
  if (promoteIfReady(tx, deploymentId, { evals, nowNs: stamp.nowNs })) return;
  updateAllocDesiredTransition(tx, { transitions: replaceable(unhealthy), evals, nowNs: stamp.nowNs });
}

/** Whether an allocation of a group with `run = "once"` has ended without success, or has missed its deadline. */
export function isFailedRun(alloc: Allocation): boolean {
  if (!alloc.Job?.Release || !runsOnce(findTaskGroup(alloc.Job, alloc.TaskGroup))) return false;
  return (isTerminal(alloc) || alloc.DeploymentStatus?.Healthy === false) && !hasFinished(alloc);
}

const failedRunDescription = ({ Job, TaskGroup }: Allocation): string =>
  `Failed because ${groupLabel(Job, TaskGroup)} did not complete`;

/** Checks the counts first: a new leader steps every active deployment, and would otherwise decode all their rows. */
function unhealthyAllocs(state: StateReader, { ID, TaskGroups }: Deployment): Allocation[] {
  if (Object.values(TaskGroups ?? {}).every(({ UnhealthyAllocs }) => UnhealthyAllocs === 0)) return [];
  return state.allocsByDeployment(ID).filter((alloc) => alloc.DeploymentStatus?.Healthy === false);
}

/** Finds an allocation of a service that failed after it became healthy, and that will not be rescheduled. */
function failedForGood(
  state: StateReader,
  { ID, Namespace, JobID }: Deployment,
  nowNs: number,
): Allocation | undefined {
  if (!Object.values(state.jobSummary(Namespace, JobID)?.Summary ?? {}).some(({ Failed }) => Failed > 0))
    return undefined;
  return state
    .allocsByDeployment(ID)
    .filter((alloc) => alloc.Job?.Type === 'service' && alloc.DeploymentStatus?.Healthy && !isProven(alloc))
    .find((alloc) => !isServerTerminal(alloc) && !hasRescheduleAttempts(alloc, nowNs));
}

function deadlineOf(deployment: Deployment, alloc: Allocation): number | undefined {
  return deployment.TaskGroups?.[alloc.TaskGroup]?.ProgressDeadline;
}

/** Marks unhealthy allocations for rescheduling, which requires this flag during a deployment. */
function replaceable(unhealthy: readonly Allocation[]): Map<string, Allocation['DesiredTransition']> {
  const transition = { Migrate: null, Reschedule: true, ForceReschedule: null, NoShutdownDelay: null };
  const open = unhealthy.filter((alloc) => alloc.DesiredTransition.Reschedule !== true);
  return new Map(open.map((alloc) => [alloc.ID, transition]));
}

/** Promotes a deployment with `auto_promote` once its canaries are healthy. Returns whether it did. */
export function promoteIfReady(
  tx: Tx,
  deploymentId: string,
  step: { readonly evals: readonly Evaluation[]; readonly nowNs: number },
): boolean {
  const deployment = tx.deployment(deploymentId);
  if (!deployment || !promotesItself(tx, deployment)) return false;
  promoteDeployment(tx, { deploymentId, ...step });
  return true;
}

/** Whether all groups with canaries have `auto_promote` set, and all their canaries are healthy. */
function promotesItself(state: StateReader, deployment: Deployment): boolean {
  if (deployment.Status !== 'running') return false;
  const canarying = Object.values(deployment.TaskGroups ?? {}).filter(isCanarying);
  return (
    canarying.length > 0 &&
    canarying.every((group) => group.AutoPromote && healthyCanaries(state, group) >= group.DesiredCanaries)
  );
}

/** A deployment to mark as failed, and the status description to give it. */
interface DeploymentFailure {
  readonly deployment: Deployment;
  readonly description: string;
}

/**
 * Marks a deployment as failed. With `auto_revert`, it rolls the job back to the newest stable version, unless that has the
 * same specification and would fail in a loop, or is no longer allowed. Returns the version that it rolled back to.
 */
export function failDeployment(
  tx: Tx,
  failure: DeploymentFailure,
  options: DeploymentStepOptions,
): number | undefined {
  const { deployment } = failure;
  const { stamp } = options;
  const job = jobOf(tx, deployment);
  const back = rollbackTarget(tx, { job, deployment, nowMs: stamp.nowMs });
  updateDeploymentStatus(tx, {
    update: {
      DeploymentID: deployment.ID,
      Status: 'failed',
      StatusDescription: `${failure.description}${back.text}`,
    },
  });
  const registered = tx.job(deployment.Namespace, deployment.JobID);
  if (!registered) return undefined;
  const evals = [
    jobEvaluation(
      registered,
      {
        triggeredBy: deploymentTrigger,
        priority: deployment.EvalPriority,
        deploymentId: deployment.ID,
      },
      stamp,
    ),
  ];
  if (!back.to) {
    upsertEvals(tx, evals);
    return undefined;
  }
  if (job) holdRolledBackJob(tx, job);
  const target = withScope(tx, withRevertedRelease(back.to, registered), { kind: 'rollback' });
  upsertJob(tx, {
    job: { ...target, Stable: false, VersionTag: null, SubmitTime: stamp.nowNs, NomadTokenID: '' },
    submission: tx.jobSubmission(back.to.Namespace, back.to.ID, back.to.Version) ?? null,
    evals,
    trackedVersions: options.trackedVersions,
  });
  return back.to.Version;
}

/** Returns the version that `auto_revert` goes back to, if any, and the text for the deployment's status. */
export function rollbackTarget(
  state: StateReader,
  of: { readonly job: Job | undefined; readonly deployment: Deployment; readonly nowMs: number },
): { readonly to?: Job; readonly text: string; readonly mustStop?: true } {
  const { job, deployment, nowMs } = of;
  const wanted =
    Object.values(deployment.TaskGroups ?? {}).some((group) => group.AutoRevert) ||
    Object.keys(deployment.Waiting ?? {}).some((name) => findTaskGroup(job, name)?.Update?.AutoRevert);
  if (!wanted || !job) return { text: '' };
  const stable = lastStable(state, job);
  const isProject = isComposeJob(job);
  if (!stable)
    return {
      text: isProject ? ' - no earlier release to go back to' : ' - no stable job version to auto revert to',
    };
  const declined = ` - not rolling back to ${isProject ? 'the last successful release' : `stable job version ${stable.Version}`}`;
  // The same tag may be pinned to another image.
  if (!jobSpecChanged(stable, job) && isSameRelease(stable, job))
    return { text: `${declined} as current job has same specification` };
  // An operation does that, with the stop.
  if (isProject && mustStopBetween(job, stable))
    return { text: ' - the project must stop before it can go back', mustStop: true };
  if (isStartedByOperation(state, job)) return { text: '' };
  const errors = rerunErrors(state, { job: stable, accessorId: job.NomadTokenID, nowMs });
  if (errors.length > 0) return { text: `${declined}, which is no longer allowed: ${errors.join('; ')}` };
  return { to: stable, text: rollbackSuffix(stable.Version) };
}

/** A stopped version never becomes stable, so the counts that a Compose project got while stopped are carried over. */
function lastStable(state: StateReader, job: Job): Job | undefined {
  const versions = state.jobVersions(job.Namespace, job.ID);
  const stable = versions.find(({ Stable, Stop, Version }) => Stable && !Stop && Version !== job.Version);
  if (!stable || !isComposeJob(job)) return stable;
  const stopped = versions.find(
    (each) => each.Stop && each.Version > stable.Version && isSameRelease(stable, each),
  );
  return stopped ? { ...stable, TaskGroups: stopped.TaskGroups } : stable;
}

/** Whether an operation is starting a stopped project with this version. It stops the project again if that fails. */
const isStartedByOperation = (state: StateReader, job: Job): boolean =>
  state.jobVersion(job.Namespace, job.ID, job.Version - 1)?.Stop === true &&
  openOperations(state, projectLock(job)).some(({ Position }) => Position > 0);

/** Returns a running deployment's earliest progress deadline in Unix milliseconds, or 0 if there is none. */
export function progressDeadlineMs(deployment: Deployment): number {
  if (deployment.Status !== 'running') return 0;
  let earliest = 0;
  for (const group of Object.values(deployment.TaskGroups ?? {})) {
    if (hasEnoughHealthy(group)) continue;
    const dueMs = Date.parse(group.RequireProgressBy);
    if (dueMs > 0 && (earliest === 0 || dueMs < earliest)) earliest = dueMs;
  }
  return earliest;
}
