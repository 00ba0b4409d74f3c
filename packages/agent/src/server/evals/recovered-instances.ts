// SPDX-License-Identifier: MPL-2.0
// An update waits while instances that it has already replaced are not available. Their recovery lets it continue.

import type { Allocation, ServiceRegistration } from '@serai/api';
import { availabilityOf, findTaskGroup } from '#model';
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
  const awaited = services
    .flatMap(({ AllocID }) => tx.alloc(AllocID) ?? [])
    .filter((alloc) => holdsUpUpdate(tx, alloc));
  upsertServiceRegistrations(tx, services);
  continueUpdates(tx, awaited, stamp);
}

/** Whether an allocation has become healthy in a deployment that is still active, but is not available now. */
export function holdsUpUpdate(state: StateReader, alloc: Allocation): boolean {
  const deployment = alloc.DeploymentStatus?.Healthy ? state.deployment(alloc.DeploymentID) : undefined;
  if (!deployment || isTerminalDeployment(deployment)) return false;
  return availabilityOf(state, alloc, findTaskGroup(alloc.Job, alloc.TaskGroup)?.Update) !== 'available';
}

/** Evaluates the jobs of the allocations that held up an update before this transaction, and no longer do. */
export function continueUpdates(tx: Tx, awaited: readonly Allocation[], stamp: Stamp): void {
  const recovered = awaited.filter((before) => !holdsUpUpdate(tx, tx.alloc(before.ID) ?? before));
  const jobs = new Set(recovered.flatMap(({ Namespace, JobID }) => tx.job(Namespace, JobID) ?? []));
  for (const job of jobs) upsertEvals(tx, [jobEvaluation(job, { triggeredBy: 'alloc-healthy' }, stamp)]);
}
