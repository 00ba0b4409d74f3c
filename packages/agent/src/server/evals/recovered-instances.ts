// SPDX-License-Identifier: MPL-2.0
// An update waits while instances that it has already replaced fail their checks. Their recovery lets it continue.

import type { Job, ServiceRegistration } from '@serai/api';
import {
  isTerminalDeployment,
  type StateReader,
  type Tx,
  upsertEvals,
  upsertServiceRegistrations,
} from '#state';
import type { Stamp } from '../core/stamp.ts';
import { jobEvaluation } from './evaluations.ts';

/** Stores service registrations, and evaluates the jobs whose update may have waited for one of them. */
export function registerAndContinueUpdates(
  tx: Tx,
  services: readonly ServiceRegistration[],
  stamp: Stamp,
): void {
  // A task that was restarted has had no registration in between.
  const awaited = services.filter(
    ({ ID, AllocID }) =>
      isUpdated(tx, AllocID) && (!tx.serviceRegistration(ID) || tx.hasFailingChecks(AllocID)),
  );
  upsertServiceRegistrations(tx, services);
  const jobs = new Set<Job>();
  for (const { AllocID, Namespace, JobID } of awaited) {
    const job = tx.job(Namespace, JobID);
    if (job && !tx.hasFailingChecks(AllocID)) jobs.add(job);
  }
  for (const job of jobs) upsertEvals(tx, [jobEvaluation(job, { triggeredBy: 'alloc-healthy' }, stamp)]);
}

/** Whether an allocation has become healthy in a deployment that is still active. */
function isUpdated(state: StateReader, allocId: string): boolean {
  const alloc = state.alloc(allocId);
  const deployment = alloc?.DeploymentStatus?.Healthy ? state.deployment(alloc.DeploymentID) : undefined;
  return deployment !== undefined && !isTerminalDeployment(deployment);
}
