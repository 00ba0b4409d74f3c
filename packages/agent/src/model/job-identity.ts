// SPDX-License-Identifier: MPL-2.0
// Tells a job from a purged one with the same ID. The purged job's allocations and deployments stay until garbage
// collection, and have the same version numbers. Only the `CreateIndex` of the two jobs differs.

import type { Allocation, Deployment, Job } from '@serai/api';

type JobIdentity = Pick<Job, 'CreateIndex'>;

/** Whether two job versions with the same ID are of one job, with no purge between them. */
export const isSameJob = (a: JobIdentity | null | undefined, b: JobIdentity | null | undefined): boolean =>
  a?.CreateIndex === b?.CreateIndex;

/** Whether an allocation is of this job, and not of a purged one with the same ID. */
export const isOfJob = ({ Job: ran }: Pick<Allocation, 'Job'>, job: JobIdentity): boolean =>
  !ran || isSameJob(ran, job);

/** Whether an allocation runs exactly this version of this job. */
export const isOfVersion = (alloc: Pick<Allocation, 'Job'>, job: Job): boolean =>
  isOfJob(alloc, job) && alloc.Job?.Version === job.Version;

/** Whether a deployment is of this job, and not of a purged one with the same ID. */
export const deploysJob = (deployment: Deployment, job: JobIdentity): boolean =>
  deployment.JobCreateIndex === job.CreateIndex;

/** Whether a deployment rolls out exactly this version of this job. */
export const deploysVersion = (deployment: Deployment | undefined, job: Job): boolean =>
  deployment?.JobVersion === job.Version && deploysJob(deployment, job);
