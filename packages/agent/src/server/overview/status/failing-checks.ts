// SPDX-License-Identifier: MPL-2.0
// Finds the health checks that make an allocation, and so its job, unhealthy.

import type { Allocation, ServiceCheckState } from '@serai/api';
import { checkReadiness, isServing, readinessOf } from '#model';
import { isTerminalDeployment, type StateReader } from '#state';

/** A failing health check of an allocation, with the name of its service. */
export interface FailingCheck {
  readonly service: string;
  readonly check: ServiceCheckState;
}

/**
 * Returns an allocation's failing health checks. While a deployment still waits for the allocation, it has none: a
 * process may take until `healthy_deadline` to start, and the deployment reports the outcome.
 */
export function failingChecksOf(state: StateReader, alloc: Allocation): readonly FailingCheck[] {
  const failing = currentlyFailingChecksOf(state, alloc);
  if (failing.length === 0 || typeof alloc.DeploymentStatus?.Healthy === 'boolean') return failing;
  const deployment = state.get('deployments', alloc.DeploymentID);
  return deployment && !isTerminalDeployment(deployment) ? [] : failing;
}

/** Returns an allocation's failing health checks, even if a deployment still waits for it. */
export function currentlyFailingChecksOf(
  state: StateReader,
  alloc: Pick<Allocation, 'ID'>,
): readonly FailingCheck[] {
  return state.checksOfAlloc(alloc.ID).filter(({ check }) => checkReadiness(check) === 'failing');
}

const readinessOfAlloc = (state: StateReader, { ID }: Allocation) =>
  readinessOf({ Checks: state.checksOfAlloc(ID).map(({ check }) => check) });

/** Whether an allocation's checks let it get traffic. */
export const isReady = (state: StateReader, alloc: Allocation): boolean =>
  isServing(readinessOfAlloc(state, alloc));

/** Whether an allocation gets no traffic yet, because a health check has no verdict and none fails. */
export function awaitsChecks(state: StateReader, alloc: Allocation): boolean {
  return readinessOfAlloc(state, alloc) === 'starting';
}
