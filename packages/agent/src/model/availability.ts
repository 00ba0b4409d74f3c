// SPDX-License-Identifier: MPL-2.0
// The one definition of whether an allocation does its work now, from its tasks and the readiness of its services.

import {
  type Allocation,
  crashRestarts,
  type Node,
  type Service,
  type ServiceCheckState,
  type Task,
} from '@serai/api';
import { findTaskGroup } from './alloc.ts';
import { checkReadiness, isServing, readinessOf } from './readiness.ts';

/**
 * Whether an allocation does its work now. A standby is available.
 *
 * down       it has crashed, or a check fails and none of its services is serving
 * impaired   a check fails, but another service is serving
 * starting   a task is not known to run, or a check has no verdict yet
 * available  none of these
 */
export type Availability = 'down' | 'impaired' | 'starting' | 'available';

/** What a node has reported about the health checks of an allocation. */
export interface ReportedChecks {
  /** The checks of each registered service, or without any, of each container. */
  readonly byService: readonly (readonly ServiceCheckState[])[];
  /** Whether the node reports all services with their checks, so that a missing one is not registered. */
  readonly isComplete: boolean;
  /** Whether nobody refreshes them, because the node's agent is silent. */
  readonly isStale?: boolean;
}

/** The part of the cluster state that knows the results of health checks. */
export interface CheckSource {
  /** Without this method, an allocation has no checks. */
  reportedChecks?(alloc: Allocation): ReportedChecks;
  /** Without this method, all nodes are reachable. */
  node?(id: string): Node | undefined;
}

/** Returns an allocation's availability. Checks don't count if the given `update` or `migrate` block opts out of them. */
export function availabilityOf(
  source: CheckSource,
  alloc: Allocation,
  strategy?: { readonly HealthCheck: string } | null,
): Availability {
  if (hasCrashed(alloc)) return 'down';
  const usesChecks = (strategy?.HealthCheck ?? 'checks') === 'checks';
  const reported = usesChecks ? source.reportedChecks?.(alloc) : undefined;
  const services = reported?.byService ?? [];
  const verdicts = services
    .flat()
    .filter(({ Readiness }) => !Readiness)
    .map(checkReadiness);
  if (verdicts.includes('failing'))
    return services.some((Checks) => isServing(readinessOf({ Checks }))) ? 'impaired' : 'down';
  return verdicts.includes('starting') || !hasStarted(alloc, reported) ? 'starting' : 'available';
}

/** Whether an allocation with this availability has crashed or fails a check. */
export const isFailing = (availability: Availability): boolean =>
  availability === 'down' || availability === 'impaired';

/** Whether an allocation waits to start again after a crash. It has no services, and so no checks, meanwhile. */
export const hasCrashed = ({ ClientStatus, TaskStates }: Allocation): boolean =>
  (ClientStatus === 'pending' || ClientStatus === 'failed') &&
  Object.values(TaskStates ?? {}).some((state) => crashRestarts(state) > 0);

/** Whether a service has a check that decides about its allocation's health. */
export const hasHealthCheck = ({ Checks }: Service): boolean =>
  (Checks ?? []).some(({ OnUpdate }) => OnUpdate !== 'ignore');

/** Whether the main tasks run, and the services whose checks decide about health are registered. */
function hasStarted(alloc: Allocation, reported: ReportedChecks | undefined): boolean {
  if (alloc.ClientStatus !== 'running') return false;
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const stateOf = ({ Name }: Task) => alloc.TaskStates?.[Name]?.State;
  const tasks = group?.Tasks ?? [];
  if (tasks.some((task) => !task.Lifecycle && stateOf(task) === 'pending')) return false;
  if (!reported?.isComplete) return true;
  const lasting = tasks.filter((task) => (task.Lifecycle?.Sidecar ?? true) && stateOf(task) !== 'dead');
  const declared = [group, ...lasting].flatMap((owner) => owner?.Services ?? []).filter(hasHealthCheck);
  return reported.byService.filter((checks) => checks.length > 0).length >= declared.length;
}
