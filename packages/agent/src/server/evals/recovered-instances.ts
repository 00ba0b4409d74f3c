// SPDX-License-Identifier: MPL-2.0
// An update waits while too few instances serve. Their recovery lets it continue.

import type { Allocation, ServiceRegistration } from '@serai/api';
import { findTaskGroup, type ServingLevel, servingLevelOf } from '#model';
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
  const awaited = awaitedByUpdates(
    tx,
    services.flatMap(({ AllocID }) => tx.alloc(AllocID) ?? []),
  );
  upsertServiceRegistrations(tx, services);
  continueUpdates(tx, awaited, stamp);
}

/** Allocations that an update may be waiting for, with how well each serves. */
type Awaited = ReadonlyMap<Allocation, ServingLevel>;

const levelOf = (state: StateReader, alloc: Allocation): ServingLevel =>
  servingLevelOf(state, alloc, findTaskGroup(alloc.Job, alloc.TaskGroup)?.Update ?? null);

/** Selects the allocations whose job has an active deployment. Its watcher already follows those that it is starting. */
export function awaitedByUpdates(state: StateReader, allocs: readonly Allocation[]): Awaited {
  const isAwaited = (alloc: Allocation): boolean => {
    const deployment = state.latestDeployment(alloc.Namespace, alloc.JobID);
    if (!deployment || isTerminalDeployment(deployment)) return false;
    return alloc.DeploymentID !== deployment.ID || alloc.DeploymentStatus?.Healthy === true;
  };
  return new Map(allocs.filter(isAwaited).map((alloc) => [alloc, levelOf(state, alloc)]));
}

/** Evaluates the jobs of the awaited allocations that serve better now than before this transaction. */
export function continueUpdates(tx: Tx, awaited: Awaited, stamp: Stamp): void {
  const recovered = [...awaited].filter(
    ([alloc, before]) => levelOf(tx, tx.alloc(alloc.ID) ?? alloc) > before,
  );
  const jobs = new Set(recovered.flatMap(([{ Namespace, JobID }]) => tx.job(Namespace, JobID) ?? []));
  for (const job of jobs) upsertEvals(tx, [jobEvaluation(job, { triggeredBy: 'alloc-healthy' }, stamp)]);
}
