// SPDX-License-Identifier: MPL-2.0
// Keeps a job version that is still being deployed from changing how the ingress serves production traffic.

import type { IngressPolicy, Job, TaskGroup } from '@serai/api';
import {
  allRoutesOfJob,
  type DeclaredIngressRoute,
  guardMiddlewaresOf,
  ingressRouteKey,
  jobServices,
  regularIngressRoutes,
  templateRoutesOfJob,
} from '#ingress';
import { isTerminal } from '#model';
import { ingressSettingsRow, jobKey, type StateReader, type WatchSet } from '#state';

const groupOf = (job: Job, { Service }: DeclaredIngressRoute): TaskGroup | undefined =>
  jobServices(job).find(({ service }) => service.Name === Service)?.group;

/**
 * Returns an ingress policy with the TLS mode and limits of an earlier one, and its middlewares unless the guards among
 * them differ. Its access restrictions are unchanged.
 */
export function withLimitsOf(earlier: IngressPolicy, policy: IngressPolicy): IngressPolicy {
  const { MaxBodyBytes, RateLimit, TimeoutMs, Middlewares = null } = earlier;
  const hasSameGuards =
    JSON.stringify(guardMiddlewaresOf(earlier)) === JSON.stringify(guardMiddlewaresOf(policy));
  // A password is never asked for over plain HTTP.
  const TLS =
    (policy.BasicAuth?.length || !hasSameGuards) && earlier.TLS === 'off' ? policy.TLS : earlier.TLS;
  const keepsMiddlewares = hasSameGuards && Boolean(Middlewares ?? policy.Middlewares);
  return { ...policy, TLS, MaxBodyBytes, RateLimit, TimeoutMs, ...(keepsMiddlewares && { Middlewares }) };
}

/** Returns the newest job version that a group runs outside its canaries. */
function promotedVersion(state: StateReader, job: Job, group: TaskGroup): Job {
  let newest: Job | undefined;
  for (const alloc of state.allocsByJob(job.Namespace, job.ID)) {
    if (alloc.TaskGroup !== group.Name || isTerminal(alloc) || alloc.DeploymentStatus?.Canary) continue;
    if (alloc.Job && alloc.Job.Version > (newest?.Version ?? -1)) newest = alloc.Job;
  }
  return newest ?? job;
}

/** Returns a job's ingress routes. Those of a group with canaries keep their TLS mode and limits until promotion. */
export function promotedIngressRoutes(
  state: StateReader,
  job: Job,
  watch: WatchSet,
): readonly DeclaredIngressRoute[] {
  const groups = (job.TaskGroups ?? []).filter(({ Update }) => Update?.Canary);
  const settings = ingressSettingsRow(state).Settings;
  if (groups.length === 0) return allRoutesOfJob(job, settings);
  const versions = new Map(groups.map((group) => [group, promotedVersion(state, job, group)]));
  if (versions.values().some(({ Version }) => Version !== job.Version))
    watch.index('allocs', 'job', jobKey(job.Namespace, job.ID));
  return allRoutesOfJob(job, settings).map((route) => {
    const group = groupOf(job, route);
    const version = (group && versions.get(group)) ?? job;
    const key = ingressRouteKey(route);
    const promoted = regularIngressRoutes(version, settings);
    const earlier =
      promoted.get(key) ??
      templateRoutesOfJob(version, settings).find((each) => ingressRouteKey(each) === key);
    if (earlier) return { ...route, Policy: withLimitsOf(earlier.Policy, route.Policy) };
    // All paths of a host share one certificate.
    const replacesCertificate =
      route.Policy.TLS === 'local' &&
      promoted.values().some(({ Host, Policy }) => Host === route.Host && Policy.TLS === 'auto');
    return replacesCertificate ? { ...route, Policy: { ...route.Policy, TLS: 'auto' } } : route;
  });
}

/**
 * Whether no deployment has found an instance of an ingress route healthy since its job was started. Without
 * deployments, a new route can't be told from one that is down, so the result is false.
 */
export function awaitsFirstInstance(state: StateReader, job: Job, route: DeclaredIngressRoute): boolean {
  const group = groupOf(job, route);
  if (job.Type !== 'service' || !group?.Update?.MaxParallel) return false;
  const versions = state.jobVersions(job.Namespace, job.ID);
  const stopped = versions.find(({ Stop }) => Stop)?.Version ?? -1;
  const declares = (version: Job | null): boolean =>
    version !== null &&
    version.Version > stopped &&
    regularIngressRoutes(version, ingressSettingsRow(state).Settings).has(ingressRouteKey(route));
  if (versions.some((version) => version.Stable && declares(version))) return false;
  return state
    .allocsByJob(job.Namespace, job.ID)
    .filter((alloc) => alloc.TaskGroup === group.Name && declares(alloc.Job))
    .every(({ DeploymentID, DeploymentStatus }) => DeploymentID !== '' && !DeploymentStatus?.Healthy);
}
