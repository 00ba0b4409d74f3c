// SPDX-License-Identifier: MPL-2.0
// Remembers the serving instances of a node that has stopped sending heartbeats. Names, the mesh and the ingress use
// them as a last resort, because its tasks may have outlived its agent.

import type { ServiceRegistration } from '@serai/api';
import { claimsPrimary, isServing, isTerminal, type Readiness, readinessOf } from '#model';
import type { StateReader } from '../reader.ts';
import { hasIngressTag } from '../tables/ingress-rows.ts';
import { jobKey } from '../tables/keys.ts';
import type { Tx } from '../tx.ts';
import { ingressSettingsRow } from './ingress.ts';
import { settleRolesOf } from './service-history.ts';

/** Returns the registration at which an instance is reached: that of its sidecar, if it has one. */
export const serviceTarget = (state: StateReader, service: ServiceRegistration): ServiceRegistration =>
  state.servicesByAlloc(service.AllocID).find(({ Mesh }) => Mesh?.ServiceID === service.ID) ?? service;

/** Returns the readiness of an instance and its sidecar, as their node last reported it. */
function reportedReadiness(state: StateReader, service: ServiceRegistration): Readiness {
  const Checks = [service, serviceTarget(state, service)].flatMap(
    ({ ID }) => state.get('serviceChecks', ID)?.Checks ?? [],
  );
  return readinessOf({ ...service, Checks });
}

/** Whether a registration is an instance of an allocation that should run, as opposed to a sidecar or a leftover. */
function isWantedInstance(state: StateReader, { AllocID, Mesh }: ServiceRegistration): boolean {
  const alloc = state.alloc(AllocID);
  return alloc !== undefined && !isTerminal(alloc) && Mesh?.Native !== false;
}

/** Remembers the serving instances of a node. Call it when the node is lost, before they are deregistered. */
export function keepLastInstances(tx: Tx, nodeId: string): void {
  settleRolesOf(tx, nodeId);
  const readsTraefikTags = ingressSettingsRow(tx).Settings.TraefikTags === true;
  for (const service of tx.servicesByNode(nodeId)) {
    if (!isWantedInstance(tx, service) || !isServing(reportedReadiness(tx, service))) continue;
    const { Address, Port, Mesh } = serviceTarget(tx, service);
    const hasName = tx.countByIndex('networkAddresses', 'alloc', service.AllocID) > 0;
    if (Mesh || hasName || hasIngressTag(service.Tags, readsTraefikTags))
      tx.put('ingressLastInstances', { ...service, Address, Port, ...(Mesh && { Mesh }) });
  }
}

/**
 * Forgets the remembered instances of a node that is back or was removed. One whose allocation continues is kept until
 * the node has reported on it, so that its return causes no gap.
 */
export function forgetLastInstances(tx: Tx, nodeId: string): void {
  for (const { ID, AllocID } of [...tx.byIndex('ingressLastInstances', 'node', nodeId)]) {
    const alloc = tx.alloc(AllocID);
    const continues = tx.node(nodeId) !== undefined && alloc !== undefined && !isTerminal(alloc);
    if (!continues || tx.serviceRegistration(ID)) tx.delete('ingressLastInstances', ID);
  }
}

/** Forgets the remembered instances of an allocation that is known to have ended. */
export function forgetLastInstancesOfAlloc(tx: Tx, allocId: string): void {
  if (tx.count('ingressLastInstances') === 0 || tx.alloc(allocId)?.ClientStatus === 'lost') return;
  for (const { ID } of [...tx.byIndex('ingressLastInstances', 'alloc', allocId)])
    tx.delete('ingressLastInstances', ID);
}

/** Whether a serving instance has taken the place of a lost one, as opposed to having run beside it. */
function succeeds(
  state: StateReader,
  { ID, AllocID }: ServiceRegistration,
  lost: ServiceRegistration,
): boolean {
  const alloc = state.alloc(AllocID);
  if (!alloc || alloc.DeploymentStatus?.Canary) return false;
  const lostIndex = state.node(lost.NodeID)?.LastMissedHeartbeatIndex ?? 0;
  return alloc.CreateIndex >= lostIndex || claimsPrimary(state.get('serviceChecks', ID)?.Checks ?? []);
}

/**
 * Forgets the remembered instances that a new report makes obsolete: its own once it has a verdict or a new process, and
 * those that it succeeds once it is ready, so that requests never return to a replaced one.
 */
export function supersedeLastInstances(tx: Tx, serviceId: string): void {
  const service = tx.count('ingressLastInstances') > 0 ? tx.serviceRegistration(serviceId) : undefined;
  if (!service) return;
  const old = [...tx.byIndex('ingressLastInstances', 'job', jobKey(service.Namespace, service.JobID))];
  // The last check to pass may be that of a sidecar.
  for (const each of old.length > 0 ? tx.servicesByAlloc(service.AllocID) : []) {
    if (!isWantedInstance(tx, each)) continue;
    const readiness = reportedReadiness(tx, each);
    const hasRestarted = tx.get('serviceChecks', each.ID)?.Checks.some(({ Starting }) => Starting);
    for (const lost of old) {
      const isObsolete =
        lost.AllocID === each.AllocID
          ? lost.ID === each.ID && (readiness !== 'starting' || hasRestarted)
          : lost.ServiceName === each.ServiceName && readiness === 'ready' && succeeds(tx, each, lost);
      if (isObsolete) tx.delete('ingressLastInstances', lost.ID);
    }
  }
}
