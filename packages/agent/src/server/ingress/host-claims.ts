// SPDX-License-Identifier: MPL-2.0
// Finds what jobs and instances publish through the ingress, and derives the owner of each host from that.

import type { IngressRoute, IngressSettings, Job, ServiceRegistration } from '@serai/api';
import {
  type IngressPublication,
  ingressHostProblem,
  ingressRoutesOfJob,
  instancePublications,
  needsHostReservation,
  templateRoutesOfJob,
} from '#ingress';
import { hasIngressTag, ingressSettingsRow, type StateReader, type Tx, type WatchSet } from '#state';
import { ingressCanaries } from './canaries.ts';
import { type HostClaim, NodeHosts } from './node-hosts.ts';

/** Returns the jobs with ingress or Traefik tags, oldest first. */
export const ingressJobs = (state: StateReader): Job[] =>
  state.byIndex('jobs', 'ingress', 'yes').toSorted((a, b) => a.CreateIndex - b.CreateIndex);

/** Returns the ways in which an instance is published. */
export function publicationsOfInstance(
  state: StateReader,
  service: ServiceRegistration,
): readonly IngressPublication[] {
  const alloc = state.alloc(service.AllocID);
  const job = state.job(service.Namespace, alloc?.Job?.ParentID || service.JobID);
  return instancePublications(service, { alloc, job }, ingressSettingsRow(state).Settings);
}

/** Yields each registered instance with each way in which it is published. */
export function* publishedInstances(
  state: StateReader,
  watch?: WatchSet,
): Generator<[ServiceRegistration, IngressPublication]> {
  const settings = ingressSettingsRow(state).Settings;
  const services = new Map<string, ServiceRegistration>();
  for (const each of state.byIndex('services', 'ingress', 'yes')) {
    if (!hasIngressTag(each.Tags, settings.TraefikTags === true)) continue;
    // A sidecar inherits the tags of its service, or has Traefik's for it.
    const service = each.Mesh?.Native === false ? state.get('services', each.Mesh.ServiceID) : each;
    if (service) services.set(`${service.AllocID} ${service.ID}`, service);
  }
  // The old instances may deregister before a promoted canary's node has registered its normal tags.
  for (const { service, tags, isPromoted } of ingressCanaries(state, watch))
    if (isPromoted) services.set(`${service.AllocID} ${service.ID}`, { ...service, Tags: tags });
  for (const service of services.values())
    if (service.Mesh?.Native !== false)
      for (const publication of publicationsOfInstance(state, service)) yield [service, publication];
}

/**
 * Decides which namespace each ingress host belongs to. A namespace keeps one while any of its jobs declares it, even a
 * stopped one, or while instances of an earlier job version use it. A free one goes to the oldest job that declares it.
 */
export function ingressHostClaims(state: StateReader): Map<string, HostClaim> {
  const settings = ingressSettingsRow(state).Settings;
  const declared = ingressJobs(state).flatMap((job) =>
    ingressRoutesOfJob(job, settings).flatMap(({ Host: Name, Namespace: namespace, JobID }) => {
      const holder = state.get('ingressHosts', Name)?.Namespace === namespace ? namespace : undefined;
      const request = { namespace, holder, needsReservation: needsHostReservation(job), settings };
      return ingressHostProblem(Name, request) ? [] : { Name, Namespace: namespace, JobID };
    }),
  );
  const instances = [...publishedInstances(state)];
  const nodeHosts = new NodeHosts(state, instances);
  const used = instances.flatMap(([{ Namespace, JobID }, { hosts, redirectFrom }]) =>
    [...hosts, ...redirectFrom].map((Name) => ({ Name, Namespace, JobID })),
  );
  // A node can register any tag, which must not take the host of another node.
  const usedLiterally = used.filter(({ Name }) => !state.get('ingressHosts', Name)?.Template);
  const held = [...declared, ...usedLiterally].filter(
    ({ Name, Namespace }) => state.get('ingressHosts', Name)?.Namespace === Namespace,
  );
  const claims = new Map<string, HostClaim>();
  const add = (claim: HostClaim): void => {
    const of = { namespace: claim.Namespace, holder: undefined, settings };
    if (!claims.has(claim.Name) && !ingressHostProblem(claim.Name, of)) claims.set(claim.Name, claim);
  };
  for (const claim of [...held, ...nodeHosts.held(ingressJobs(state)), ...declared]) add(claim);
  for (const claim of nodeHosts.wanted(claims)) add(claim);
  return claims;
}

/** Takes from tenants the hosts that they had only through a reservation of the earlier settings. */
export function dropUnreservedClaims(tx: Tx, before: IngressSettings): void {
  const { Settings: after } = ingressSettingsRow(tx);
  for (const { Name, Namespace: namespace, JobID } of [...tx.list('ingressHosts')]) {
    const job = tx.job(namespace, JobID);
    const mayTake = (settings: IngressSettings): boolean =>
      !ingressHostProblem(Name, { namespace, holder: undefined, needsReservation: true, settings });
    if (job && needsHostReservation(job) && mayTake(before) && !mayTake(after))
      tx.delete('ingressHosts', Name);
  }
}

/** Whether a job's hosts depend on the attributes of nodes. */
export const hasHostTemplates = (state: StateReader): boolean =>
  ingressJobs(state).some((job) => templateRoutesOfJob(job, ingressSettingsRow(state).Settings).length > 0);

/** Returns a route with a problem for each host template and node that gets no host. */
export const unservedNodeRoutes = (state: StateReader): IngressRoute[] =>
  hasHostTemplates(state) ? new NodeHosts(state, [...publishedInstances(state)]).unserved() : [];
