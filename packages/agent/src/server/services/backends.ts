// SPDX-License-Identifier: MPL-2.0
// Chooses the instances of a service that get new connections, for names, the mesh and the ingress alike.
//
// A node whose agent is silent may still run its tasks, but nobody checks them. Their results are stale, so they are used
// only while no instance has a fresh one.

import { type Allocation, type ServiceCheckState, type ServiceRegistration, zeroTime } from '@serai/api';
import {
  claimsPrimary,
  clusterNamesOf,
  findTaskGroup,
  isAgentSilent,
  isServing,
  isTerminal,
  type Readiness,
  readinessOf,
  tasksUpdated,
  withoutRole,
} from '#model';
import { findCertSubject, hasNewerPrimary, jobKey, type StateReader, type WatchSet } from '#state';
import { isExpelled, isReplaced } from '../nodes/lost-allocs.ts';
import { failingNodeChecks, withServiceHealth } from './service-instances.ts';

/** A service instance that might get connections. */
export interface Candidate {
  readonly service: ServiceRegistration;
  readonly checks: readonly ServiceCheckState[];
  readonly readiness: Readiness;
  readonly isStale: boolean;
}

/** Returns a registered instance as a candidate. */
export function candidateOf(state: StateReader, service: ServiceRegistration, watch?: WatchSet): Candidate {
  const instance = withServiceHealth(state, service, watch);
  const isStale = isAgentSilent(state.node(service.NodeID));
  const isFormer = claimsPrimary(instance.Checks) && hasNewerPrimary(state, service);
  const checks = isFormer ? withoutRole(instance.Checks) : instance.Checks;
  return {
    service,
    checks,
    readiness: readinessOf(isFormer ? { ...instance, Checks: checks } : instance),
    isStale,
  };
}

/** Returns the candidates that get new connections: the serving ones with fresh results, or else those with stale ones. */
export function chooseBackends<C extends Pick<Candidate, 'readiness' | 'isStale'>>(all: readonly C[]): C[] {
  const serving = all.filter(({ readiness }) => isServing(readiness));
  const fresh = serving.filter(({ isStale }) => !isStale);
  return fresh.length > 0 ? fresh : serving;
}

/** Whether the certificate of a node, or of the server in whose agent it runs, was revoked. */
function isRevoked(state: StateReader, nodeId: string): boolean {
  const own = findCertSubject(state, 'client', nodeId);
  if (own) return own.Revoked !== zeroTime;
  const name = state.node(nodeId)?.Name;
  const servers = [...state.list('pkiHolders', { prefix: 'server/' })].filter(
    ({ NodeName }) => NodeName === name,
  );
  return servers.length > 0 && servers.every(({ Revoked }) => Revoked !== zeroTime);
}

/**
 * Whether an allocation of a lost node may still get connections. An operator ends that by stopping it or changing its
 * group, by restoring its volume, or by expelling the node. With a volume, it ends as soon as there is a replacement,
 * since writes to the old copy would be lost.
 */
export function mayOutliveAgent(state: StateReader, alloc: Allocation): boolean {
  const { Job: ran, TaskGroup, NodeID, ClientStatus } = alloc;
  const job = state.jobOfAlloc(alloc);
  const node = state.node(NodeID);
  if (!node || !ran || !job || job.Stop) return false;
  if (isExpelled(node) || alloc.DesiredTransition.Migrate) return false;
  const isLost = ClientStatus === 'lost' && node.Status !== 'ready';
  if (!isLost && (isTerminal(alloc) || ClientStatus === 'pending')) return false;
  const group = findTaskGroup(job, TaskGroup);
  if (!group?.Count || (ran.Version !== job.Version && tasksUpdated(ran, job, TaskGroup))) return false;
  const writesVolume = Object.values(group.Volumes ?? {}).some((volume) => !volume?.ReadOnly);
  // Without a service, no report tells when the replacement is ready.
  const yieldsEarly = writesVolume || clusterNamesOf(group).services.length === 0;
  return !(yieldsEarly && isReplaced(state, alloc)) && !isRevoked(state, NodeID);
}

/** Returns the instances that were serving when their nodes were lost, and may still be: all, or those of `only`. */
export function lostCandidates(
  state: StateReader,
  {
    only,
    watch,
  }: { readonly only?: readonly ['alloc' | 'mesh', string]; readonly watch?: WatchSet | undefined } = {},
): Candidate[] {
  if (only) watch?.index('ingressLastInstances', ...only);
  else watch?.table('ingressLastInstances');
  const rows = only
    ? state.byIndex('ingressLastInstances', ...only)
    : [...state.list('ingressLastInstances')];
  return rows.flatMap((service) => {
    const { Namespace, JobID, AllocID, NodeID } = service;
    watch
      ?.table('pkiHolders')
      .row('jobs', jobKey(Namespace, JobID))
      .index('allocs', 'job', jobKey(Namespace, JobID))
      .row('nodes', NodeID);
    const alloc = state.alloc(AllocID);
    if (!alloc || !mayOutliveAgent(state, alloc)) return [];
    const checks = failingNodeChecks(state, NodeID, watch);
    return { service, checks, readiness: readinessOf({ Checks: checks }), isStale: true };
  });
}
