// SPDX-License-Identifier: MPL-2.0
// Jobs: registering, stopping, purging.

import type { Deployment, Evaluation, Job, JobSubmission } from '@serai/api';
import { AppError } from '#base';
import { jobKey } from '../../tables/keys.ts';
import { jobVersionOf } from '../../tables/rows.ts';
import type { Tx } from '../../tx.ts';
import { endSessionsOfJob } from '../consul/session.ts';
import { upsertDeployment } from '../deployment-row.ts';
import { upsertEvals } from '../evaluation.ts';
import { closeJobPorts } from '../incoming.ts';
import { withHealthRules } from '../project/health-rules.ts';
import { recordProjectVersion, withProjectHistory } from '../project/project.ts';
import { deleteVolumeClaims } from '../volumes/host-volume.ts';
import { computeJobStatus, countChild } from './job-status.ts';
import { ensureSummary } from './job-summary.ts';
import { pruneSubmissions, pruneVersions } from './job-version.ts';
import { forgetPeriodicLaunch, syncPeriodicLaunch } from './periodic-launch.ts';
import { deleteScaling, syncScalingPolicies } from './scaling.ts';

/** The arguments of the state write that registers a job: the job, its source text and the registration options. */
export interface UpsertJob {
  /** Canonical and valid. Version, indexes and status are set here. */
  readonly job: Job;
  /** The job's source. Its version and index are set here. */
  readonly submission?: JobSubmission | null;
  /** Keeps Version and JobModifyIndex, for changes outside the specification (Stable, VersionTag). */
  readonly keepVersion?: boolean;
  /** Fails unless JobModifyIndex equals this. 0 means that the job must not exist. */
  readonly enforceIndex?: number;
  /** created in the same commit; their JobModifyIndex is set here */
  readonly evals?: readonly Evaluation[];
  readonly deployment?: Deployment;
  /** job_tracked_versions; default 6 */
  readonly trackedVersions?: number;
}

/** Registers a job or a new version of it. Returns the row as stored. */
export function upsertJob(tx: Tx, input: UpsertJob): Job {
  const { Namespace: namespace, ID: id } = input.job;
  const existing = tx.job(namespace, id);
  // One version of a job per index: JobModifyIndex is what check-and-set compares.
  if (existing?.JobModifyIndex === tx.index) tx.defer();
  checkIndex(existing, input.enforceIndex);
  const job = withHealthRules(tx, withProjectHistory(tx, numbered(tx, existing, input), existing), existing);
  const stored = { ...job, Status: computeJobStatus(tx, job) };
  tx.put('jobs', stored);
  if (!existing || !input.keepVersion) tx.put('jobVersions', jobVersionOf(stored));
  ensureSummary(tx, stored);
  if (existing?.Status !== stored.Status)
    countChild(tx, stored, { from: existing?.Status, to: stored.Status });
  syncScalingPolicies(tx, stored);
  syncPeriodicLaunch(tx, existing, stored);
  if (input.submission) putSubmission(tx, stored, input.submission);
  if (!existing || !input.keepVersion) {
    recordProjectVersion(tx, stored, existing);
    pruneVersions(tx, namespace, id, input.trackedVersions);
    pruneSubmissions(tx, namespace, id);
  }
  if (input.deployment) upsertDeployment(tx, input.deployment);
  if (input.evals) {
    upsertEvals(
      tx,
      input.evals.map((evaluation) => ({ ...evaluation, JobModifyIndex: stored.JobModifyIndex })),
    );
  }
  return tx.job(namespace, id) ?? stored;
}

function checkIndex(existing: Job | undefined, enforceIndex: number | undefined): void {
  if (enforceIndex === undefined) return;
  if (enforceIndex === 0 && existing) {
    throw new AppError('conflict', 'Enforcing job modify index 0: job already exists', { status: 500 });
  }
  if (enforceIndex !== 0 && !existing) {
    throw new AppError('conflict', `Enforcing job modify index ${enforceIndex}: job does not exist`, {
      status: 500,
    });
  }
  if (existing && existing.JobModifyIndex !== enforceIndex) {
    throw new AppError(
      'conflict',
      `Enforcing job modify index ${enforceIndex}: job exists with conflicting job modify index: ${existing.JobModifyIndex}`,
      { status: 500 },
    );
  }
}

function numbered(tx: Tx, existing: Job | undefined, input: UpsertJob): Job {
  const { index } = tx;
  if (!existing) {
    return {
      ...input.job,
      CreateIndex: index,
      ModifyIndex: index,
      JobModifyIndex: index,
      Version: 0,
      VersionTag: null,
    };
  }
  const keep = input.keepVersion === true;
  return {
    ...input.job,
    CreateIndex: existing.CreateIndex,
    ModifyIndex: index,
    JobModifyIndex: keep ? existing.JobModifyIndex : index,
    Version: keep ? existing.Version : existing.Version + 1,
    Stable: keep ? input.job.Stable : false,
    // A tag belongs to the version that got it.
    VersionTag: keep ? (input.job.VersionTag ?? null) : null,
  };
}

function putSubmission(tx: Tx, job: Job, submission: JobSubmission): void {
  tx.put('jobSubmissions', {
    ...submission,
    Namespace: job.Namespace,
    JobID: job.ID,
    Version: job.Version,
    JobModifyIndex: job.JobModifyIndex,
  });
}

/** The arguments of the state write that stops a job: which job, the time, and the evaluations to store with it. */
export interface StopJob {
  readonly namespace: string;
  readonly jobId: string;
  readonly evals?: readonly Evaluation[];
  /** Accessor ID of the token that stops the job. */
  readonly accessorId?: string;
  /** Unix nanoseconds, becomes the submit time of the stopped version */
  readonly nowNs: number;
  readonly trackedVersions?: number;
}

/** Stops a job by registering a new version with `Stop` set. */
export function stopJob(tx: Tx, input: StopJob): Job {
  // No file or commit declares the stopped version.
  const { Origin: _, ...existing } = found(tx, input.namespace, input.jobId);
  return upsertJob(tx, {
    job: { ...existing, Stop: true, SubmitTime: input.nowNs, NomadTokenID: input.accessorId ?? '' },
    submission: tx.jobSubmission(input.namespace, input.jobId, existing.Version) ?? null,
    ...(input.evals ? { evals: input.evals } : {}),
    ...(input.trackedVersions === undefined ? {} : { trackedVersions: input.trackedVersions }),
  });
}

/** The job to purge, with evaluations for the same commit. */
interface DeleteJob {
  readonly namespace: string;
  readonly jobId: string;
  readonly evals?: readonly Evaluation[];
}

/** Purges a job and its history. Its allocations remain until they are garbage collected. */
export function deleteJob(tx: Tx, input: DeleteJob): void {
  const { namespace, jobId } = input;
  const job = found(tx, namespace, jobId);
  if (job.JobModifyIndex === tx.index) tx.defer();
  tx.delete('jobs', jobKey(namespace, jobId));
  tx.delete('jobSummaries', jobKey(namespace, jobId));
  tx.delete('projects', jobKey(namespace, jobId));
  closeJobPorts(tx, { Namespace: namespace, JobID: jobId });
  deleteScaling(tx, namespace, jobId);
  endSessionsOfJob(tx, namespace, jobId);
  forgetPeriodicLaunch(tx, job);
  deleteVolumeClaims(tx, namespace, jobId);
  pruneVersions(tx, namespace, jobId);
  pruneSubmissions(tx, namespace, jobId);
  countChild(tx, job, { from: job.Status, to: undefined });
  if (input.evals) upsertEvals(tx, input.evals);
}

function found(tx: Tx, namespace: string, jobId: string): Job {
  const job = tx.job(namespace, jobId);
  if (!job) throw new AppError('not-found', `job "${jobId}" in namespace "${namespace}" not found`);
  return job;
}
