// SPDX-License-Identifier: MPL-2.0
// Reads a namespace's service instances of both providers with their health.

import type { ServiceCheckState, ServiceRegistration } from '@serai/api';
import { type ServiceStatus, serviceStatusOf } from '#model';
import { catalogKey, isNodeAlive, type StateReader, serfHealth, serviceKey, type WatchSet } from '#state';

/** An instance of a job's service, with its checks and its overall health. */
export type ServiceInstance = ServiceRegistration & {
  readonly Status: ServiceStatus;
  readonly Checks: readonly ServiceCheckState[];
};

/** The tables that the health of service instances depends on. A blocking query takes its index from them. */
export const serviceHealthTables = ['services', 'serviceChecks', 'catalogChecks', 'nodes'] as const;

const nodeUnreachable: ServiceCheckState = {
  ID: serfHealth,
  Name: 'Serf Health Status',
  Type: '',
  Status: 'critical',
  Output: 'Agent not live or unreachable',
};

/** Returns the checks of a node in the catalog that don't pass, such as its maintenance mode, apart from its liveness. */
export function failingNodeChecks(state: StateReader, nodeId: string, watch?: WatchSet): ServiceCheckState[] {
  const entry = state.byIndex('catalogNodes', 'id', nodeId.toLowerCase())[0];
  if (!entry) return [];
  const key = catalogKey(entry.Node.Node, '');
  watch?.index('catalogChecks', 'instance', key);
  return state
    .byIndex('catalogChecks', 'instance', key)
    .filter(({ CheckID, Status }) => Status !== 'passing' && CheckID !== serfHealth)
    .map(({ CheckID: ID, Name, Type, Status, Output }) => ({ ID, Name, Type, Status, Output }));
}

/** Adds its health to a service registration: its own checks, and those of its node that don't pass. */
export function withServiceHealth(
  state: StateReader,
  service: ServiceRegistration,
  watch?: WatchSet,
): ServiceInstance {
  watch?.row('serviceChecks', service.ID).row('nodes', service.NodeID);
  const Checks = [...(state.get('serviceChecks', service.ID)?.Checks ?? [])];
  const node = state.node(service.NodeID);
  if (node && !isNodeAlive(node)) Checks.push(nodeUnreachable);
  Checks.push(...failingNodeChecks(state, service.NodeID, watch));
  return { ...service, Checks, Status: serviceStatusOf(Checks) };
}

/**
 * Returns the instances of one namespace's service, of both providers, with their health. `watch` then wakes a blocking
 * query when an instance or its health changes. The caller checks permissions.
 */
export function serviceInstances(
  state: StateReader,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  watch?: WatchSet,
): readonly ServiceInstance[] {
  watch?.index('services', 'name', serviceKey(namespace, name));
  return state.servicesByName(namespace, name).map((service) => withServiceHealth(state, service, watch));
}
