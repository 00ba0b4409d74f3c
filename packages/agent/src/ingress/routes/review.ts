// SPDX-License-Identifier: MPL-2.0
// What the ingress will not serve of a job, as far as that is known before the job runs. Pure.

import {
  IngressBackend,
  type IngressPolicy,
  IngressRoute,
  type IngressSettings,
  type Job,
  make,
} from '@serai/api';
import { wildcardOfHost } from './hosts.ts';
import {
  allRoutesOfJob,
  type DeclaredIngressRoute,
  ingressPortProblems,
  ingressRouteKey,
  ingressRoutesOfJob,
  maxIngressRoutes,
  regularIngressRoutes,
  routesOfPublication,
} from './job-routes.ts';
import { jobServices } from './job-services.ts';
import { guardMiddlewaresOf } from './middlewares.ts';
import { openIngressPaths, openOnPurposeAdvice } from './open-paths.ts';
import { ingressPathIncludes } from './paths.ts';
import { publishedServices } from './publications.ts';
import { type IngressScope, ingressClosedReason, ingressRouteResolver } from './resolve.ts';
import { inheritedTraefikGuards } from './traefik/guards.ts';
import { traefikPriorityCheck } from './traefik/priorities.ts';

/** Something that the submitter of a job should know about one of its services. */
interface IngressFinding {
  readonly service: string;
  readonly text: string;
  /** Whether requests will be denied or not served. */
  readonly isFailure: boolean;
  /** For a route without a guard that leads past one: whether the job has that route, or only the guard. */
  readonly bypass?: 'route' | 'guard';
}

/** Returns a job's Traefik routers that are not served and close nothing, as routes with a problem. */
export function unservedTraefikRoutes(job: Job, settings: IngressSettings): IngressRoute[] {
  return publishedServices(job, settings).flatMap(({ service, routers }) =>
    routers
      .filter(({ problem, routes }) => problem !== undefined && routes.length === 0)
      .map(({ name, problem, hosts: [Host = ''] }) =>
        make(IngressRoute, {
          Host,
          Path: '/',
          Namespace: job.Namespace,
          JobID: job.ID,
          Service: service.Name,
          Problem: `the Traefik router ${name} is not served: ${problem}`.slice(0, 500),
        }),
      ),
  );
}

/** What the review of a job needs to know about its cluster. */
export interface IngressReviewScope
  extends Pick<IngressScope, 'settings' | 'jobs' | 'hasVariable' | 'hasUsers'> {
  readonly hasInstance: (...of: Parameters<IngressScope['instances']>) => boolean;
  /** Returns the stopped jobs of a namespace, whose guards stay in force. */
  readonly stoppedJobs?: (namespace: string) => readonly Job[];
  /** Returns the namespace that a host belongs to. */
  readonly holderOf: (host: string) => string | undefined;
}

/** Returns a scope in which every instance is healthy. @param claimant the namespace that gets a free host */
function plannedScope(scope: IngressReviewScope, claimant: string): IngressScope {
  const healthy = [make(IngressBackend, { AllocID: 'planned' })];
  const byHost = new Map<string, readonly IngressRoute[]>();
  const routesOf = (host: string): IngressRoute[] =>
    scope
      .jobs(scope.holderOf(host) ?? claimant)
      .flatMap((each) => ingressRoutesOfJob(each, scope.settings))
      .flatMap((route) => (route.Host === host ? { ...route, Backends: healthy, Problem: '' } : []));
  return {
    ...scope,
    instances: (namespace, of) => (scope.hasInstance(namespace, of) ? healthy : []),
    routes: (host) => {
      const routes = byHost.get(host) ?? routesOf(host);
      byHost.set(host, routes);
      return routes;
    },
  };
}

/** Returns a scope in which a job is running, and every instance is healthy. */
function withJob(job: Job, scope: IngressReviewScope): IngressScope {
  const jobs = (namespace: string): readonly Job[] =>
    namespace === job.Namespace
      ? [...scope.jobs(namespace).filter(({ ID }) => ID !== job.ID), job]
      : scope.jobs(namespace);
  const isOwn = (namespace: string, name: string): boolean =>
    namespace === job.Namespace && jobServices(job).some(({ service }) => service.Name === name);
  const hasInstance: IngressReviewScope['hasInstance'] = (namespace, of) =>
    ('name' in of && isOwn(namespace, of.name)) || scope.hasInstance(namespace, of);
  return plannedScope({ ...scope, jobs, hasInstance }, job.Namespace);
}

/** Returns a function that says why a route would be closed in a scope, optionally with a job that is about to run. */
export function ingressClosedCheck(
  scope: IngressReviewScope,
  job?: Job,
): (route: DeclaredIngressRoute) => string | undefined {
  const resolve = ingressRouteResolver(job ? withJob(job, scope) : plannedScope(scope, ''));
  return (route) => ingressClosedReason(resolve({ Backends: [], ...route, Problem: '' }));
}

/** Yields the routes that a job would lose to Traefik routers or take from other jobs, and open paths below a guard. */
function* sharedHostFindings(job: Job, scope: IngressReviewScope): Generator<IngressFinding> {
  const { settings } = scope;
  const own = ingressRoutesOfJob(job, settings);
  if (own.length > maxIngressRoutes) return;
  const services = new Map(own.map(({ Host, Service }) => [Host, Service]));
  const finding = ({ JobID, Host, Service }: DeclaredIngressRoute, text: string): IngressFinding => ({
    service: JobID === job.ID ? Service : (services.get(Host) ?? ''),
    text,
    isFailure: false,
  });
  const others = [...scope.jobs(job.Namespace), ...(scope.stoppedJobs?.(job.Namespace) ?? [])].filter(
    ({ ID }) => ID !== job.ID,
  );
  const neighbors = others
    .flatMap((other) => (other.Stop ? [] : ingressRoutesOfJob(other, settings)))
    .filter(({ Host }) => services.has(Host));
  const byAll = traefikPriorityCheck([...others, job], settings);
  const byJob = traefikPriorityCheck([job], settings);
  for (const route of own) {
    const why = byAll(route);
    if (why) yield { ...finding(route, `${ingressRouteKey(route)} is not served: ${why}`), isFailure: true };
  }
  for (const route of neighbors.filter(byJob))
    yield finding(
      route,
      `its Traefik router has priority over that of job "${route.JobID}" for ${ingressRouteKey(route)}, and gets those requests`,
    );
  if (neighbors.length === 0) return;
  const resolve = ingressRouteResolver(withJob(job, scope));
  const routes = [...own, ...neighbors].map((route) =>
    resolve({ ...route, Backends: [], Problem: byAll(route) ?? '' }),
  );
  for (const { open, guarded, warning } of openIngressPaths(routes))
    if (open.JobID === job.ID) yield { ...finding(open, warning), bypass: 'route' };
    else if (guarded.JobID === job.ID) yield { ...finding(guarded, warning), bypass: 'guard' };
}

/** Yields the hosts of a job that lose paths of their namespace's wildcard, which applies only to hosts without routes. */
function* wildcardFindings(job: Job, { jobs, settings }: IngressReviewScope): Generator<IngressFinding> {
  const all = [job, ...jobs(job.Namespace).filter(({ ID }) => ID !== job.ID)];
  const byHost = Map.groupBy(
    all.flatMap((each) => ingressRoutesOfJob(each, settings)),
    ({ Host }) => Host,
  );
  for (const [host, routes] of byHost) {
    const own = routes.find(({ JobID }) => JobID === job.ID);
    if (!own || host.startsWith('*.')) continue;
    const lost = byHost
      .get(wildcardOfHost(host))
      ?.find((wide) => !routes.some(({ Path }) => ingressPathIncludes(Path, wide.Path)));
    if (!lost) continue;
    const text = `${host}${lost.Path} will respond with 404, because ${lost.Host} applies only to hosts without routes: to keep it, add ${host} to the hosts of service "${lost.Service}" in job "${lost.JobID}"`;
    yield { service: own.Service, text, isFailure: false };
  }
}

/** Yields the routes that would check both `ingress.basic_auth` and another list of users, for good or during the update. */
function* passwordFindings(job: Job, { jobs, settings }: IngressReviewScope): Generator<IngressFinding> {
  const hasBoth = (routes: readonly DeclaredIngressRoute[]): boolean =>
    routes.some(({ Policy }) => Policy.BasicAuth?.length) &&
    routes.some(({ Policy }) => Policy.Middlewares?.some(({ Kind }) => Kind === 'basicauth'));
  const current = jobs(job.Namespace).find(({ ID }) => ID === job.ID);
  for (const [key, route] of regularIngressRoutes(job, settings)) {
    const before = current && regularIngressRoutes(current, settings).get(key);
    if (!hasBoth(before ? [route, before] : [route])) continue;
    const what = `${key} admits only users who are in both ingress.basic_auth and its other list of passwords`;
    const text = hasBoth([route])
      ? `${what}: keep one of them`
      : `${what}, until the old instances have stopped: give users the same password in both`;
    yield { service: route.Service, text, isFailure: false };
  }
}

/** Returns the kinds of guard that a route has. */
const guardsOf = (policy: IngressPolicy): string[] => [
  ...(['Allow', 'BasicAuth'] as const).filter((key) => policy[key]?.length),
  ...guardMiddlewaresOf(policy).map(({ Kind }) => Kind),
];

/**
 * Yields each service whose `canary_tags` add a guard to a route that its other instances serve too, or
 * publish a guarded service on a route of their own without a guard.
 */
function* canaryFindings(job: Job, settings: IngressSettings): Generator<IngressFinding> {
  const routes = new Map(
    ingressRoutesOfJob(job, settings).map((route) => [ingressRouteKey(route), route.Policy]),
  );
  if (routes.size > maxIngressRoutes) return;
  const addsGuard = (route: DeclaredIngressRoute): boolean => {
    const inForce = guardsOf(routes.get(ingressRouteKey(route)) ?? route.Policy);
    return guardsOf(route.Policy).some((guard) => !inForce.includes(guard));
  };
  const isOpen = (route: DeclaredIngressRoute): boolean =>
    route.RedirectTo === '' &&
    guardsOf(route.Policy).length === 0 &&
    !regularIngressRoutes(job, settings).has(ingressRouteKey(route));
  for (const { service, regular: own, canary } of publishedServices(job, settings)) {
    const ofCanary = canary.flatMap((publication) => [
      ...routesOfPublication(publication, { Namespace: '', JobID: '', Service: '' }),
    ]);
    const shared = ofCanary.find(addsGuard);
    const open = own.some(({ policy }) => guardsOf(policy).length > 0) ? ofCanary.find(isOpen) : undefined;
    const finding = (text: string): IngressFinding => ({ service: service.Name, text, isFailure: false });
    if (shared)
      yield finding(
        `a guard in canary_tags restricts all of ${ingressRouteKey(shared)} while a canary runs: give the canary its own host`,
      );
    if (open) {
      const text = `${ingressRouteKey(open)} is open to everyone while a canary runs, because canary_tags replace tags: repeat the login or allow list in canary_tags, or ${openOnPurposeAdvice}`;
      yield { ...finding(text), bypass: 'route' };
    }
  }
}

/** Yields the routes of a job that would be closed, and what the ingress makes of its Traefik tags. */
export function* reviewIngressJob(job: Job, scope: IngressReviewScope): Generator<IngressFinding> {
  const { settings } = scope;
  const routes = allRoutesOfJob(job, settings);
  const whyClosed = ingressClosedCheck(scope, job);
  for (const route of routes.length > maxIngressRoutes ? [] : routes) {
    const reason = whyClosed(route);
    if (reason)
      yield {
        service: route.Service,
        text: `${ingressRouteKey(route)} is closed: ${reason}`,
        isFailure: true,
      };
  }
  yield* sharedHostFindings(job, scope);
  yield* canaryFindings(job, settings);
  yield* wildcardFindings(job, scope);
  yield* passwordFindings(job, scope);
  for (const { Service: service, Problem: text } of unservedTraefikRoutes(job, settings))
    yield { service, text, isFailure: true };
  for (const each of publishedServices(job, settings)) {
    const { Name: service, Tags } = each.service;
    if (each.routers.some(({ routes: own }) => own.length > 0))
      for (const text of ingressPortProblems(job, each, settings)) yield { service, text, isFailure: true };
    for (const text of each.routers.flatMap(({ notes, problem }) => (problem ? [] : notes)))
      yield { service, text: `Traefik tags: ${text.slice(0, 500)}`, isFailure: false };
    const inherited = inheritedTraefikGuards(Tags).filter(({ Kind }) => Kind !== 'closed');
    if (inherited.length === 0) continue;
    const names = inherited.map(({ Name }) => Name).join(', ');
    const text = `the guards among its Traefik middlewares (${names}) apply to all routes of its ingress tags: remove the Traefik tags to change that`;
    yield { service, text, isFailure: false };
  }
}
