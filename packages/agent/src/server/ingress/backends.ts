// SPDX-License-Identifier: MPL-2.0
// Turns service instances into the backends of ingress routes. An instance that is only second best has a `Problem`
// like an unhealthy one, until its route turns out to have nothing better.

import type { Allocation, IngressBackend, IngressRoute } from '@serai/api';
import {
  type DeclaredIngressRoute,
  type IngressPublication,
  ingressAddressProblem,
  ingressBackendKey,
  ingressRouteKey,
  routesOfPublication,
  withIngressBackends,
} from '#ingress';
import { hasRoleCheck, isServing, isTerminal, readinessReason } from '#model';
import { ingressPortKey, ingressSettingsRow, type StateReader, serviceTarget, type WatchSet } from '#state';
import { type Candidate, candidateOf, lostCandidates } from '../services/backends.ts';
import { publicationsOfInstance } from './host-claims.ts';

/** The kinds of second-best backends, best first. */
const fallbacks = ['degraded', 'stale'] as const;

interface BackendOptions {
  readonly publication: Pick<IngressPublication, 'protocol'>;
  readonly watch: WatchSet;
  /** Whether it is the remembered instance of a lost node, which already has its sidecar's address. */
  readonly isLost?: true;
}

/** Returns why an instance is not a first choice. `parts` are the instance and its sidecar. */
function healthOf(
  parts: readonly Candidate[],
  isLost: boolean,
): Pick<IngressBackend, 'Problem' | 'Fallback'> {
  const out = parts.find(({ readiness }) => !isServing(readiness));
  if (out) return { Problem: readinessReason(out.readiness, out.checks) };
  const warning = parts.find(({ readiness }) => readiness === 'degraded');
  if (warning) return { Problem: readinessReason('degraded', warning.checks), Fallback: 'degraded' };
  // Sticky sessions and WebSockets stay where they are while an agent restarts, unless a role may have moved.
  return isLost || parts.some(({ isStale, checks }) => isStale && hasRoleCheck(checks))
    ? { Problem: "its node's agent is not checking it", Fallback: 'stale' }
    : { Problem: '' };
}

/** Returns a published instance as a backend, with the reason if it must not be used. */
export function backendOf(
  state: StateReader,
  candidate: Candidate,
  { publication, watch, isLost }: BackendOptions,
): IngressBackend {
  const { service } = candidate;
  const { AllocID, NodeID, Namespace } = service;
  watch.index('services', 'alloc', AllocID);
  const target = isLost ? service : serviceTarget(state, service);
  const { Address, Port, Mesh } = target;
  const alloc = state.alloc(AllocID);
  const parts = target.ID === service.ID ? [candidate] : [candidate, candidateOf(state, target, watch)];
  // An address of the cluster network goes to another namespace only after every node has seen it released.
  const isLeased = state.get('networkAddresses', Address)?.AllocID === AllocID;
  const addressProblem = (of: Allocation): string | undefined =>
    isLeased ? undefined : ingressAddressProblem(target, of, ingressSettingsRow(state).Settings);
  const isHeld =
    isLeased || Mesh !== undefined || state.get('ingressPorts', ingressPortKey(target)) !== undefined;
  const Problem =
    alloc && (isHeld || !isTerminal(alloc)) ? addressProblem(alloc) : 'its allocation has stopped';
  return {
    AllocID,
    NodeID,
    Address,
    Port,
    ...(Problem === undefined ? healthOf(parts, isLost === true) : { Problem }),
    Weight: service.Weights?.Passing ?? 1,
    Protocol: publication.protocol,
    ...(Mesh && { Mesh: { Service: `${Namespace}/${Mesh.Service}`, Sidecar: !Mesh.Native } }),
  };
}

/** Returns a backend that must not be used, not even as a fallback. */
export const excludedBackend = (
  { Fallback: _, ...backend }: IngressBackend,
  Problem: string,
): IngressBackend => ({
  ...backend,
  Problem,
});

const isUsed = ({ Problem }: IngressBackend): boolean => Problem === '';

/** Puts the best kind of fallback to use, unless a backend is healthy. */
function withBestFallback(backends: readonly IngressBackend[]): readonly IngressBackend[] {
  const best = fallbacks.find((kind) => backends.some(({ Fallback }) => Fallback === kind));
  if (!best || backends.some(isUsed)) return backends;
  return backends.map((each) => (each.Fallback === best ? { ...each, Problem: '' } : each));
}

const keyOf = (route: Omit<IngressRoute, 'Backends' | 'Problem'>): string =>
  `${route.Namespace} ${ingressRouteKey(route)} ${route.JobID}`;

/** Whether other services of its Compose project get all requests of a job's route, or of an allocation's. */
export type OutrankedCheck = (route: DeclaredIngressRoute, allocId?: string) => boolean;

/** Returns the instances of lost nodes by the key of each route that they served. */
function lostBackends(
  state: StateReader,
  isOutranked: OutrankedCheck,
  watch: WatchSet,
): Map<string, IngressBackend[]> {
  const found = new Map<string, IngressBackend[]>();
  for (const candidate of lostCandidates(state, { watch })) {
    const { Namespace, JobID, AllocID, ServiceName: Service } = candidate.service;
    for (const publication of publicationsOfInstance(state, candidate.service)) {
      // What a node may serve of such a rule is decided only for registered instances.
      if (publication.hostTemplates) continue;
      const backend = backendOf(state, candidate, { publication, watch, isLost: true });
      const routes = routesOfPublication(publication, { Namespace, JobID, Service });
      for (const key of routes.filter((route) => !isOutranked(route, AllocID)).map(keyOf))
        found.get(key)?.push(backend) ?? found.set(key, [backend]);
    }
  }
  return found;
}

/** Gives each route and authentication server that has no healthy backend the best that remain. */
export function withFallbackBackends(
  state: StateReader,
  routes: readonly IngressRoute[],
  isOutranked: OutrankedCheck,
  watch: WatchSet,
): IngressRoute[] {
  const lost = lostBackends(state, isOutranked, watch);
  const settings = ingressSettingsRow(state).Settings;
  return routes.map((route) => {
    const Middlewares = route.Policy.Middlewares?.map((each) =>
      each.Backends ? { ...each, Backends: withBestFallback(each.Backends) } : each,
    );
    const Policy = Middlewares ? { ...route.Policy, Middlewares } : route.Policy;
    if (!route.Backends || route.RedirectTo !== '' || route.Backends.some(isUsed))
      return { ...route, Policy };
    const kept = withIngressBackends(route, lost.get(keyOf(route)) ?? [], settings).Backends ?? [];
    const keys = new Set(kept.map(ingressBackendKey));
    const others = route.Backends.filter((each) => !keys.has(ingressBackendKey(each)));
    return { ...route, Policy, Backends: withBestFallback([...others, ...kept]) };
  });
}
