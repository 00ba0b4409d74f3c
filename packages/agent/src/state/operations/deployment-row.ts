// SPDX-License-Identifier: MPL-2.0
// Writes a deployment with its indexes, and finds those of a job.

import type { Deployment, Job } from '@serai/api';
import type { StateReader } from '../reader.ts';
import type { Tx } from '../tx.ts';

/** Creates or updates a deployment. */
export function upsertDeployment(tx: Tx, deployment: Deployment): void {
  const existing = tx.deployment(deployment.ID);
  tx.put('deployments', {
    ...deployment,
    CreateIndex: existing?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
}

/** Whether a deployment is finished: failed, successful or canceled. */
export function isTerminalDeployment({ Status }: Pick<Deployment, 'Status'>): boolean {
  return Status === 'failed' || Status === 'successful' || Status === 'cancelled';
}

/** Returns the latest deployment of a job version. */
export const deploymentOfVersion = (state: StateReader, job: Job): Deployment | undefined =>
  state.deploymentsByJob(job.Namespace, job.ID).find(({ JobVersion }) => JobVersion === job.Version);
