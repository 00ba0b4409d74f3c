// SPDX-License-Identifier: MPL-2.0
// Derives the ingress's routes from the cluster state. Jobs declare the routes, so that one without
// instances responds with 503 instead of falling through to a shorter path. Registrations supply the backends.

import type { IngressBackend, IngressPolicy, IngressRoute, Job } from '@serai/api';
import {
  allRoutesOfJob,
  type DeclaredIngressRoute,
  gitHookRoutes,
  guardMiddlewaresOf,
  hasItemOptions,
  type IngressScope,
  ingressBackendKey,
  ingressDefinitions,
  ingressHostProblem,
  ingressPathIncludes,
  ingressPathRank,
  ingressRouteKey,
  ingressRouteResolver,
  ingressStrippedPrefix,
  isGuardedIngressPolicy,
  needsHostReservation,
  operatorHostProblem,
  regularIngressRoutes,
  templateRoutesOfJob,
  traefikPriorityCheck,
  webUiRoutes,
  wildcardOfHost,
  withItemOwner,
} from '#ingress';
import { projectVariablePath } from '#model';
import { ingressSettingsRow, type StateReader, serviceKey, variableKey, WatchSet } from '#state';
import { candidateOf } from '../services/backends.ts';
import { backendOf, excludedBackend, withFallbackBackends } from './backends.ts';
import { ingressJobs, publishedInstances } from './host-claims.ts';
import { NodeHosts } from './node-hosts.ts';
import { projectPriorityCheck } from './project-priorities.ts';
import { awaitsFirstInstance, promotedIngressRoutes, withLimitsOf } from './rollouts.ts';

/** Maximum size in bytes of one namespace's ingress routes with their backends. Further ones are left out and reported. */
const maxNamespaceRouteBytes = 2 * 1024 * 1024;
/** The estimated size in bytes of a route without its lists, and of a backend. */
const entryBytes = 250;

type GrowingRoute = Omit<DeclaredIngressRoute, 'Policy'> & {
  readonly Backends: IngressBackend[];
  Policy: IngressPolicy;
  Problem: string;
};

/** Makes a blocking query wake when the ingress's jobs, registrations, host owners or settings change. */
export function watchIngress(watch: WatchSet): void {
  watch
    .index('jobs', 'ingress', 'yes')
    .index('services', 'ingress', 'yes')
    .table('ingressHosts', 'ingressSettings');
}

const listBytes = ({ Allow, BasicAuth }: IngressPolicy): number =>
  50 * (Allow?.length ?? 0) + 130 * (BasicAuth?.length ?? 0);

/** The routes of each snapshot, which all ingress nodes and the controller share, and the rows that they depend on. */
const derived = new WeakMap<
  StateReader,
  { readonly routes: readonly IngressRoute[]; readonly read: WatchSet }
>();

/** Returns all ingress routes of a snapshot with all their backends. Those that must not be used have a `Problem`. */
export function ingressRoutes(snapshot: StateReader, watch?: WatchSet): readonly IngressRoute[] {
  let known = derived.get(snapshot);
  if (!known) {
    const read = new WatchSet();
    known = { routes: deriveRoutes(snapshot, read), read };
    derived.set(snapshot, known);
  }
  if (watch) for (const [key, group] of known.read.keys) watch.keys.set(key, group);
  return known.routes;
}

/** Returns why a route's namespace may not use its host, if it may not. */
function ownershipProblem(
  state: StateReader,
  { Namespace: namespace, JobID, Host }: DeclaredIngressRoute,
): string | undefined {
  const settings = ingressSettingsRow(state).Settings;
  const holder = state.get('ingressHosts', Host)?.Namespace;
  const job = state.job(namespace, JobID);
  const needsReservation = job !== undefined && needsHostReservation(job);
  return (
    operatorHostProblem(Host, settings) ??
    ingressHostProblem(Host, { namespace, holder, needsReservation, settings }) ??
    (holder === namespace
      ? undefined
      : `${Host} is not assigned yet; it must be in the job's own tags, without runtime variables`)
  );
}

/** Returns all ingress routes without the cache, as is needed for a transaction that is still changing. */
export function deriveRoutes(state: StateReader, watch = new WatchSet()): IngressRoute[] {
  watchIngress(watch);
  const settings = ingressSettingsRow(state).Settings;
  const routes = new Map<string, GrowingRoute>();
  const served = new Map<string, string>();
  const spent = new Map<string, number>();
  const fits = (namespace: string, bytes: number): boolean =>
    (spent.set(namespace, (spent.get(namespace) ?? 0) + bytes).get(namespace) ?? 0) <= maxNamespaceRouteBytes;
  const tooLarge = `the namespace's routes and backends exceed ${maxNamespaceRouteBytes} bytes: publish fewer`;
  const instances = [...publishedInstances(state, watch)];
  const nodeHosts = new NodeHosts(state, instances, watch);
  const priorityProblem = traefikPriorityCheck(ingressJobs(state), settings, (job) =>
    templateRoutesOfJob(job, settings).flatMap((route) => nodeHosts.covered(route)),
  );
  const isOutranked = projectPriorityCheck(state, instances, watch);
  const routeOf = (route: DeclaredIngressRoute): GrowingRoute | undefined => {
    const { Namespace: namespace, JobID } = route;
    const key = ingressRouteKey(route);
    const known = routes.get(`${namespace} ${key} ${JobID}`);
    if (known || (spent.get(namespace) ?? 0) > maxNamespaceRouteBytes) return known;
    const Problem =
      (fits(namespace, entryBytes + key.length + JobID.length + listBytes(route.Policy))
        ? undefined
        : tooLarge) ??
      ownershipProblem(state, route) ??
      priorityProblem(route) ??
      (served.has(key)
        ? `job "${served.get(key)}" publishes the same host and path: stop it, or set ingress.path`
        : '');
    if (Problem === '') served.set(key, JobID);
    const created = { ...route, Backends: [], Problem };
    routes.set(`${namespace} ${key} ${JobID}`, created);
    return created;
  };
  for (const route of routesOfRunningJobs(state, watch))
    if (!isOutranked(route)) nodeHosts.ofJob(route).forEach(routeOf);
  const running = new Set<Job | null | undefined>();
  /** What the instances of other job versions make of a route whose redirect has changed. */
  const earlier = new Map<GrowingRoute, GrowingRoute>();
  const registered = new Set<string>();
  const withLastPolicy = lastPolicies(state);
  for (const [service, publication] of instances) {
    const { Namespace, ServiceName: Service, AllocID } = service;
    if ((spent.get(Namespace) ?? 0) > maxNamespaceRouteBytes) continue;
    const job = state.alloc(AllocID)?.Job;
    running.add(job);
    const JobID = job?.ParentID || service.JobID;
    const backend = backendOf(state, candidateOf(state, service, watch), { publication, watch });
    registered.add(instanceKey(backend, Service));
    for (const [written, declared] of nodeHosts.ofInstance(publication, service, JobID)) {
      if (isOutranked(declared, AllocID)) continue;
      const isKnown = routes.has(`${Namespace} ${ingressRouteKey(declared)} ${JobID}`);
      const route = routeOf(isKnown ? declared : { ...withLastPolicy(written, job), Host: declared.Host });
      if (!route || (route.RedirectTo !== '' && route.RedirectTo === declared.RedirectTo)) continue;
      const own = route.RedirectTo === declared.RedirectTo ? route : earlierRoute(earlier, route, declared);
      own.Policy = withRestrictionsOf(declared.Policy, own.Policy);
      own.Backends.push(
        fits(Namespace, entryBytes)
          ? movedBackend(backend, declared, own)
          : excludedBackend(backend, tooLarge),
      );
    }
  }
  for (const route of guardedPaths(state, running, routes.values(), nodeHosts))
    if (!served.has(ingressRouteKey(route)) && !isOutranked(route)) routeOf(route);
  const inForce = [...routes.values()].map((route) => routeInForce(route, earlier.get(route)));
  bindItems(inForce, watch);
  serveNewRoutes(state, inForce, { registered, fits });
  return withFallbackBackends(state, withOperatorRoutes(state, inForce, watch), isOutranked, watch);
}

const routesOfRunningJobs = (state: StateReader, watch: WatchSet): DeclaredIngressRoute[] =>
  ingressJobs(state).flatMap((job) => (job.Stop ? [] : promotedIngressRoutes(state, job, watch)));

/** Lets each route read the items of its own job's variable, and of no other. */
function bindItems(routes: readonly GrowingRoute[], watch: WatchSet): void {
  for (const route of routes.filter(({ Policy }) => hasItemOptions(Policy))) {
    watch.row('variables', variableKey(route.Namespace, projectVariablePath(route.JobID)));
    route.Policy = withItemOwner(route.Policy, route.JobID);
  }
}

/** Adds the operator's routes to those of the jobs, and completes the middlewares of both. */
function withOperatorRoutes(
  state: StateReader,
  ofJobs: readonly IngressRoute[],
  watch: WatchSet,
): IngressRoute[] {
  const settings = ingressSettingsRow(state).Settings;
  const routes = [
    ...webUiRoutes(settings),
    ...gitHookRoutes(settings),
    ...ingressDefinitions(settings).routes,
    ...ofJobs,
  ];
  return routes.map(ingressRouteResolver(ingressScope(state, routes, watch)));
}

/** Returns what the middlewares of routes can refer to in a cluster state. */
function ingressScope(state: StateReader, routes: readonly IngressRoute[], watch: WatchSet): IngressScope {
  let byHost: ReadonlyMap<string, readonly IngressRoute[]> | undefined;
  return {
    settings: ingressSettingsRow(state).Settings,
    jobs: (namespace) => ingressJobs(state).filter(({ Namespace, Stop }) => Namespace === namespace && !Stop),
    instances: (namespace, of) => {
      if ('name' in of) watch.index('services', 'name', serviceKey(namespace, of.name));
      else watch.index('services', 'namespace', namespace);
      const services =
        'name' in of
          ? state.servicesByName(namespace, of.name)
          : state
              .servicesInNamespace(namespace)
              .filter(({ Address, Port }) => Address === of.address && Port === of.port);
      return services.map((service) =>
        backendOf(state, candidateOf(state, service, watch), { publication: { protocol: 'http' }, watch }),
      );
    },
    routes: (host) => {
      byHost ??= Map.groupBy(routes, ({ Host }) => Host);
      return byHost.get(host) ?? [];
    },
    holderOf: (host) => state.get('ingressHosts', host)?.Namespace,
    isOfNode: (host) => state.get('ingressHosts', host)?.Template !== undefined,
    hasVariable: (namespace, path) => {
      watch.row('variables', variableKey(namespace, path));
      return state.get('variables', variableKey(namespace, path)) !== undefined;
    },
  };
}

const instanceKey = (backend: IngressBackend, service: string): string =>
  `${ingressBackendKey(backend)} ${service}`;

const isServed = ({ Backends }: GrowingRoute): boolean => Backends.some(({ Problem }) => Problem === '');

/** Returns a backend of the route `from` for use on the route `to`, where it gets the same request paths as before. */
function movedBackend(
  backend: IngressBackend,
  from: DeclaredIngressRoute,
  to: DeclaredIngressRoute,
): IngressBackend {
  const StripPrefix = ingressStrippedPrefix(from, backend);
  return StripPrefix === ingressStrippedPrefix(to, backend) ? backend : { ...backend, StripPrefix };
}

/**
 * A new route takes requests from a wider route of its namespace. Until it has a healthy instance, this
 * gives it the instances that have served those requests so far, with their access restrictions.
 */
function serveNewRoutes(
  state: StateReader,
  routes: readonly GrowingRoute[],
  {
    registered,
    fits,
  }: {
    readonly registered: ReadonlySet<string>;
    readonly fits: (namespace: string, bytes: number) => boolean;
  },
): void {
  const usable = routes
    .filter(({ Problem }) => Problem === '')
    .sort((a, b) => ingressPathRank(a.Path) - ingressPathRank(b.Path));
  const hosts = Map.groupBy(usable, ({ Host }) => Host);
  const settings = ingressSettingsRow(state).Settings;
  /** The routes that are served by another job's instances. */
  const borrowing = new Set<GrowingRoute>();
  for (const route of usable) {
    if (route.RedirectTo !== '' || isServed(route)) continue;
    const { Namespace, JobID } = route;
    const key = ingressRouteKey(route);
    const job = state.job(Namespace, JobID);
    const wider = widerRoute(route, hosts);
    if (wider?.Namespace !== Namespace) continue;
    if (!job || job.Stop || !regularIngressRoutes(job, settings).has(key)) continue;
    const isOtherJob = wider.JobID !== JobID || borrowing.has(wider);
    if (isOtherJob && !awaitsFirstInstance(state, job, route)) continue;
    const Policy = isOtherJob
      ? withRestrictionsOf(route.Policy, wider.Policy)
      : withLimitsOf(wider.Policy, withRestrictionsOf(wider.Policy, route.Policy));
    const backends = wider.Backends.filter((backend) => {
      const version = state.alloc(backend.AllocID)?.Job;
      if (backend.Problem !== '' || !version) return false;
      // After an in-place update, an instance has the new job version before it registers the new tags.
      const service = regularIngressRoutes(version, settings).get(key)?.Service;
      return service === undefined || registered.has(instanceKey(backend, service));
    });
    if (backends.length === 0 || !fits(Namespace, backends.length * entryBytes + listBytes(Policy))) continue;
    // A new host's certificate is issued now, so it must come from the CA that the route asks for.
    route.Policy =
      route.Host !== wider.Host && route.Policy.TLS !== 'off' ? { ...Policy, TLS: route.Policy.TLS } : Policy;
    if (isOtherJob) borrowing.add(route);
    for (const backend of backends) route.Backends.push(movedBackend(backend, wider, route));
  }
}

/** Returns the route that would get all requests of `route` without it. `hosts` lists the shortest paths first. */
function widerRoute(
  { Host, Path }: GrowingRoute,
  hosts: ReadonlyMap<string, readonly GrowingRoute[]>,
): GrowingRoute | undefined {
  const covers = (other: GrowingRoute): boolean => ingressPathIncludes(other.Path, Path);
  const shorter = hosts
    .get(Host)
    ?.findLast((other) => ingressPathRank(other.Path) < ingressPathRank(Path) && covers(other));
  // A wildcard's further paths, and their guards, would not apply to this host.
  const wildcard = hosts.get(wildcardOfHost(Host));
  return shorter ?? (wildcard?.length === 1 ? wildcard.find(covers) : undefined);
}

/**
 * Returns a function that gives a route of an instance's job the guards of the last job version that declared it. An
 * update that renames a route must not undo a guard that an update before it added.
 */
function lastPolicies(
  state: StateReader,
): (route: DeclaredIngressRoute, job: Job | null | undefined) => DeclaredIngressRoute {
  const known = new Map<Job, ReadonlyMap<string, IngressPolicy>>();
  const settings = ingressSettingsRow(state).Settings;
  const collect = ({ Namespace, ID, Version }: Job): ReadonlyMap<string, IngressPolicy> => {
    const later = state.jobVersions(Namespace, ID).filter((each) => each.Version > Version);
    const routes = later.toReversed().flatMap((version) => allRoutesOfJob(version, settings));
    return new Map(routes.map((route) => [ingressRouteKey(route), route.Policy]));
  };
  return (route, job) => {
    if (!job) return route;
    if (!known.has(job)) known.set(job, collect(job));
    const last = known.get(job)?.get(ingressRouteKey(route));
    return last ? { ...route, Policy: withLimitsOf(route.Policy, last) } : route;
  };
}

function earlierRoute(
  known: Map<GrowingRoute, GrowingRoute>,
  route: GrowingRoute,
  declared: DeclaredIngressRoute,
): GrowingRoute {
  const Policy = withRestrictionsOf(route.Policy, declared.Policy);
  const earlier = known.get(route) ?? { ...declared, Policy, Backends: [], Problem: route.Problem };
  known.set(route, earlier);
  return earlier;
}

/**
 * A host that an update turns into a redirect, or back, keeps its earlier behavior while those instances are healthy and
 * no new one serves it. Browsers cache a redirect, and its target may have no instance yet.
 */
function routeInForce(route: GrowingRoute, earlier: GrowingRoute | undefined): GrowingRoute {
  if (!earlier || !isServed(earlier) || isServed(route)) return route;
  return earlier.RedirectTo === '' ? earlier : { ...earlier, Backends: [] };
}

/**
 * A guarded route's requests must not fall to a shorter path or to a wildcard while its job is stopped, or while its
 * services deregister one by one. Returns the routes that are kept for that.
 */
function guardedPaths(
  state: StateReader,
  running: ReadonlySet<Job | null | undefined>,
  published: Iterable<GrowingRoute>,
  nodeHosts: NodeHosts,
): DeclaredIngressRoute[] {
  const settings = ingressSettingsRow(state).Settings;
  const hosts = new Set([...published, ...ingressDefinitions(settings).routes].map(({ Host }) => Host));
  const canFall = ({ Host, Path }: DeclaredIngressRoute): boolean =>
    Path !== '/' || (!Host.startsWith('*.') && hosts.has(wildcardOfHost(Host)));
  return [...running, ...ingressJobs(state).filter(({ Stop }) => Stop)]
    .flatMap((job) => (job ? allRoutesOfJob(job, settings) : []))
    .concat(ingressJobs(state).flatMap((job) => templateRoutesOfJob(job, settings)))
    .flatMap((route) => nodeHosts.covered(route))
    .filter((route) => canFall(route) && isGuardedIngressPolicy(route.Policy));
}

/** Keeps an instance's access restrictions in force when a newer job version, such as a canary, has dropped them. */
function withRestrictionsOf(instance: IngressPolicy, route: IngressPolicy): IngressPolicy {
  let policy = route;
  for (const key of ['Allow', 'BasicAuth'] as const)
    if (instance[key]?.length && !policy[key]?.length) policy = { ...policy, [key]: instance[key] };
  const own = route.Middlewares ?? [];
  const dropped = guardMiddlewaresOf(instance).filter(
    ({ Kind, Name }) =>
      !own.some((other) => other.Kind === Kind && (Kind !== 'reference' || other.Name === Name)),
  );
  if (dropped.length > 0) policy = { ...policy, Middlewares: [...dropped, ...own] };
  // A password is never asked for over plain HTTP.
  return (policy.BasicAuth?.length || dropped.length > 0) && policy.TLS === 'off'
    ? { ...policy, TLS: instance.TLS }
    : policy;
}
