// SPDX-License-Identifier: MPL-2.0
// The ingress routes that a job declares, and what is wrong with them. Pure.

import type { IngressRoute, IngressSettings, Job } from '@serai/api';
import { sidecarLocalPort } from '#mesh';
import { isMiddlewareService, isProjectJob, usesClusterNetwork } from '#model';
import { allowsStaticIngressPorts } from './backends.ts';
import { isSamePolicy } from './item-options.ts';
import { type JobService, jobServices } from './job-services.ts';
import { impliedRoutePriority } from './paths.ts';
import { hasIngressOptions, type PublishedService, publishedServices } from './publications.ts';
import { type IngressPublication, isIngressTag, type ProjectRank, parseIngressTags } from './tags.ts';

/** Maximum number of ingress routes (host names times paths) of one namespace. A job that exceeds it is rejected. */
export const maxIngressRoutes = 2_000;

/**
 * An ingress route (host, path, service and policy) as a job's tags declare it, before service instances are attached
 * as backends.
 */
export type DeclaredIngressRoute = Omit<IngressRoute, 'Backends' | 'Problem'> &
  Pick<IngressPublication, 'priority'> & { readonly rank?: ProjectRank };

/** Returns the key that identifies an ingress route: its host and path. */
export const ingressRouteKey = ({ Host, Path }: Pick<IngressRoute, 'Host' | 'Path'>): string => Host + Path;

/** Returns the priority of a route among those of its Compose project. */
export const priorityInProject = (route: DeclaredIngressRoute): number =>
  route.rank?.priority ?? impliedRoutePriority(route);

/** Returns the key of the routes of a job that share their requests. In a Compose project, several compete for a path. */
export const contenderKey = (route: DeclaredIngressRoute): string =>
  route.rank
    ? `${ingressRouteKey(route)} ${priorityInProject(route)} ${route.Policy.TLS === 'off'}`
    : ingressRouteKey(route);

/**
 * Yields the ingress routes that one service's `ingress.*` tags declare: one per host and path, and one per host that
 * redirects.
 */
export function* routesOfPublication(
  { hosts, paths, redirectFrom, policy: Policy, priority, ranks }: IngressPublication,
  owner: Pick<IngressRoute, 'Namespace' | 'JobID' | 'Service'>,
): Generator<DeclaredIngressRoute> {
  for (const Host of hosts) {
    const rank = ranks?.get(Host);
    const order = { ...(priority !== undefined && { priority }), ...(rank && { rank }) };
    for (const Path of paths) yield { Host, Path, ...owner, RedirectTo: '', Policy, ...order };
  }
  for (const Host of redirectFrom) yield { Host, Path: '/', ...owner, RedirectTo: hosts[0] ?? '', Policy };
}

const declared = new WeakMap<readonly PublishedService[], readonly DeclaredIngressRoute[]>();

/**
 * Returns the ingress routes that a job's services declare in `tags`, then those in `canary_tags`. It stops at one more
 * than the maximum number of routes, so that callers can detect the excess.
 */
export function ingressRoutesOfJob(job: Job, settings: IngressSettings): readonly DeclaredIngressRoute[] {
  const services = publishedServices(job, settings);
  const routes = declared.get(services) ?? [
    ...collectRoutes(job, services, ['regular', 'canary'], { keyOf: contenderKey }).values(),
  ];
  declared.set(services, routes);
  return routes;
}

const regular = new WeakMap<readonly PublishedService[], ReadonlyMap<string, DeclaredIngressRoute>>();

/** Returns the ingress routes that a job's services declare in `tags`, by their keys. */
export function regularIngressRoutes(
  job: Job,
  settings: IngressSettings,
): ReadonlyMap<string, DeclaredIngressRoute> {
  const services = publishedServices(job, settings);
  const routes = regular.get(services) ?? collectRoutes(job, services, ['regular']);
  regular.set(services, routes);
  return routes;
}

const templated = new WeakMap<readonly PublishedService[], readonly DeclaredIngressRoute[]>();

/** Returns the routes of a job whose `Host` is a template, which the servers resolve for each node. */
export function templateRoutesOfJob(job: Job, settings: IngressSettings): readonly DeclaredIngressRoute[] {
  const services = publishedServices(job, settings);
  const routes = templated.get(services) ?? [
    ...collectRoutes(job, services, ['regular', 'canary'], {
      routesOf: templateRoutesOfPublication,
    }).values(),
  ];
  templated.set(services, routes);
  return routes;
}

/** Yields the routes of one service whose `Host` is a template. */
export const templateRoutesOfPublication: typeof routesOfPublication = (publication, owner) =>
  routesOfPublication({ ...publication, hosts: publication.hostTemplates ?? [], redirectFrom: [] }, owner);

/** Returns the routes of a job with literal hosts, then those with templates. */
export const allRoutesOfJob = (job: Job, settings: IngressSettings): DeclaredIngressRoute[] => [
  ...ingressRoutesOfJob(job, settings),
  ...templateRoutesOfJob(job, settings),
];

function collectRoutes(
  { Namespace, ID: JobID }: Job,
  services: readonly PublishedService[],
  fields: readonly ('regular' | 'canary')[],
  { routesOf = routesOfPublication, keyOf = (route: DeclaredIngressRoute) => ingressRouteKey(route) } = {},
): Map<string, DeclaredIngressRoute> {
  const routes = new Map<string, DeclaredIngressRoute>();
  for (const field of fields)
    for (const each of services)
      for (const publication of each[field])
        for (const route of routesOf(publication, {
          Namespace,
          JobID,
          Service: each.service.Name,
        })) {
          if (!routes.has(keyOf(route))) routes.set(keyOf(route), route);
          if (routes.size > maxIngressRoutes) return routes;
        }
  return routes;
}

/** Returns the errors in a job's `ingress.*` tags and in the ports that they publish, each with its fix. */
export function ingressJobProblems(job: Job, settings: IngressSettings): string[] {
  const problems = new Set<string>();
  const routes = ingressRoutesOfJob(job, settings);
  const first = new Map(routes.map((route) => [contenderKey(route), route]));
  for (const each of publishedServices(job, settings)) {
    const { service, isNative } = each;
    const tags = parseIngressTags(service.Tags);
    const canary = parseIngressTags(service.CanaryTags);
    const found = isNative ? [...tags.errors, ...canary.errors] : [];
    if (service.Connect?.SidecarService?.Tags?.some(isIngressTag))
      found.push("ingress tags have no effect in sidecar_service: move them to the service's own tags");
    if (tags.publication || canary.publication) found.push(...ingressPortProblems(job, each, settings));
    if (isNative && routes.length <= maxIngressRoutes)
      found.push(...each.regular.flatMap((publication) => overlapProblems(publication, first)));
    for (const problem of found) problems.add(`service "${service.Name}": ${problem}`);
  }
  return [...problems];
}

/** Returns a warning for each `ingress.*` tag of a service that has no option of the ingress, and is not published. */
export function ingressForeignTagWarnings(job: Job): string[] {
  return jobServices(job)
    .filter(
      ({ service }) => !hasIngressOptions(service) && !(isProjectJob(job) && isMiddlewareService(service)),
    )
    .flatMap(({ service: { Name, Tags, CanaryTags } }) =>
      [Tags, CanaryTags]
        .flatMap((tags) => parseIngressTags(tags).errors)
        .map((error) => `service "${Name}" is not published: ${error}`),
    );
}

/** Services of one job may share a route, as with blue and green groups, but not with different options. */
function overlapProblems(
  publication: IngressPublication,
  first: ReadonlyMap<string, DeclaredIngressRoute>,
): string[] {
  const same = new Set([publication.policy]);
  for (const route of routesOfPublication(publication, { Namespace: '', JobID: '', Service: '' })) {
    const other = first.get(contenderKey(route)) ?? route;
    if (!same.has(other.Policy) && isSamePolicy(other.Policy, route.Policy)) same.add(other.Policy);
    if (!same.has(other.Policy) || other.RedirectTo !== route.RedirectTo)
      return [
        `service "${other.Service}" publishes ${ingressRouteKey(route)} with other options: make them equal, or set ingress.path`,
      ];
  }
  return [];
}

/** Yields why the ingress can't connect to a service's port, each with its fix. */
export function* ingressPortProblems(
  job: Job,
  { service, group }: JobService,
  settings: IngressSettings,
): Generator<string> {
  // The ingress connects to the sidecar, which has its own dynamic port.
  if (service.Connect?.SidecarService) {
    if (sidecarLocalPort(service) === '')
      yield 'a mesh service without a port accepts no connections: set "port" to the port that the application listens on';
    return;
  }
  const why = 'the ingress connects only to ports that were allocated to the job';
  if (service.Address !== '') yield `${why}: remove "address"`;
  // Every port of an allocation's own address is the job's.
  if (usesClusterNetwork(group) && ['', 'auto', 'host', 'alloc'].includes(service.AddressMode)) {
    if (service.PortLabel === '') yield 'set "port" to the port that the application listens on';
    return;
  }
  if (!['', 'auto', 'host'].includes(service.AddressMode))
    yield `${why}: remove address_mode = "${service.AddressMode}"`;
  const networks = [
    ...(group.Networks ?? []),
    ...(group.Tasks ?? []).flatMap((task) => task.Resources?.Networks ?? []),
  ];
  const has = (field: 'DynamicPorts' | 'ReservedPorts'): boolean =>
    networks.some((network) => network[field]?.some(({ Label }) => Label === service.PortLabel));
  if (has('DynamicPorts')) return;
  if (!has('ReservedPorts')) yield `${why}: set "port" to the label of a port in the group's network block`;
  else if (!allowsStaticIngressPorts(job, settings))
    yield `port "${service.PortLabel}" is static, so another process of the host could be listening there: remove "static", or an operator can run "serai ingress configure -allow-static-ports"`;
}
