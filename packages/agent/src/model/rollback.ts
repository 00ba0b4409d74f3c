// SPDX-License-Identifier: MPL-2.0
// Recognizes automatic rollbacks. As in Nomad's API, only the failed deployment's status description records one.

import type { Deployment, Job } from '@serai/api';
import { deploysJob } from './job-identity.ts';

/** Returns the text that ends the status description of a deployment that rolled its job back to `version`. */
export const rollbackSuffix = (version: number): string => ` - rolling back to job version ${version}`;

/** Splits a deployment's status description into the cause of its failure and the version that it rolled back to, if any. */
export function failureOf({ StatusDescription }: Deployment): {
  cause: string;
  restored: number | undefined;
} {
  const suffix = / - rolling back to job version (\d+)$/.exec(StatusDescription);
  return {
    cause: StatusDescription.slice(0, suffix?.index),
    restored: suffix ? Number(suffix[1]) : undefined,
  };
}

/** Returns the version that `job` restores, if the automatic rollback of `deployment` created it. */
export function restoredVersion(job: Job, deployment: Deployment | undefined): number | undefined {
  if (!deployment || !deploysJob(deployment, job) || deployment.JobVersion !== job.Version - 1)
    return undefined;
  return failureOf(deployment).restored;
}
