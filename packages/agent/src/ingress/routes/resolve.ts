// SPDX-License-Identifier: MPL-2.0
// Completes a route with what its tags only name: middlewares, authentication servers and transports. A route whose guard
// can't be completed is closed. A job's middleware reaches only the instances of its own namespace. Pure.

import { isIP } from 'node:net';
import type { IngressBackend, IngressMiddleware, IngressRoute, IngressSettings, Job } from '@serai/api';
import { externalIngressBackend, ingressDefinitions, transportRoots } from './definitions.ts';
import { ingressHostProblem } from './hosts.ts';
import { jobServices } from './job-services.ts';
import { isTrueLabel, type TraefikLabels, traefikLabelsOfTags } from './labels.ts';
import {
  closingMiddleware,
  closingReason,
  expandMiddlewares,
  isGuardMiddleware,
  isOperatorName,
  type MiddlewareDefinition,
  maxRouteMiddlewares,
  middlewareDefinitions,
} from './middlewares.ts';
import { ingressPathCovers, ingressPathRank } from './paths.ts';

/** Maximum size in bytes of the middlewares of one namespace's ingress routes. The routes beyond it are closed. */
export const maxNamespaceMiddlewareBytes = 4 * 1024 * 1024;
/** Why a route beyond `maxNamespaceMiddlewareBytes` is closed. */
export const middlewareSizeReason = `the namespace's middlewares exceed ${maxNamespaceMiddlewareBytes} bytes: use fewer`;
/** The estimated sizes in bytes of the users in a variable, and of a backend. */
const variableBytes = 8_000;
const backendBytes = 250;

/** What the routes of a cluster can refer to. */
export interface IngressScope {
  readonly settings: IngressSettings;
  /** Returns the jobs of a namespace that are not stopped. */
  readonly jobs: (namespace: string) => readonly Job[];
  /** Returns the instances of a namespace that have a service name, or an IP address with a port. */
  readonly instances: (
    namespace: string,
    of: { readonly name: string } | { readonly address: string; readonly port: number },
  ) => readonly IngressBackend[];
  readonly routes: (host: string) => readonly IngressRoute[];
  /** Returns the namespace that a host belongs to, which it does even while its job is stopped. */
  readonly holderOf?: (host: string) => string | undefined;
  /** Whether a host comes from a node's variables. */
  readonly isOfNode?: (host: string) => boolean;
  readonly hasVariable: (namespace: string, path: string) => boolean;
  /** Whether a variable has a password hash. Absent where variables are not decrypted. */
  readonly hasUsers?: (namespace: string, path: string) => boolean;
}

/** Returns why a route is closed whose variable has no users. */
export const noUsersReason = (path: string): string =>
  `no item of the variable ${path} is a password hash: see "serai ingress password -help"`;

/** Returns the namespace whose variables and services a middleware of a route uses. */
export const middlewareNamespace = ({ Name }: IngressMiddleware, routeNamespace: string): string =>
  isOperatorName(Name) ? 'default' : routeNamespace;

/** Returns why a route denies all requests at the moment, if it does. */
export function ingressClosedReason({ Closed, Policy }: IngressRoute): string | undefined {
  const down = Policy.Middlewares?.find(
    ({ Kind, Backends }) => Kind === 'forwardauth' && !Backends?.some(({ Problem }) => Problem === ''),
  );
  if (Closed || !down) return Closed;
  // A tenant learns neither the address of an operator's server nor anything about another namespace's instances.
  const external = down.Backends?.find(({ AllocID }) => AllocID === '');
  const cause = isOperatorName(down.Name)
    ? external
      ? `is down (${external.Problem.replaceAll(external.Address, '<address>')})`
      : 'has no healthy instance'
    : `is no healthy service of this namespace (${down.Backends?.[0]?.Problem ?? URL.parse(down.Options?.['address'] ?? '')?.host})`;
  return `the authentication server of the middleware ${down.Name} ${cause}`;
}

/** An instance's address was allocated to its job, so its certificate is verified only if a transport asks for that. */
function withTls(backend: IngressBackend, host: string, transport?: TraefikLabels): IngressBackend {
  if (backend.Protocol !== 'https') return backend;
  const isExternal = backend.AllocID === '';
  const name = transport?.get('servername') ?? (isExternal ? backend.Address : host);
  const TLS = {
    ServerName: isIP(name) !== 0 || name.startsWith('*') ? '' : name,
    Verify: transport ? !isTrueLabel(transport.get('insecureskipverify')) : isExternal,
    RootsPEM: transportRoots(transport),
  };
  return { ...backend, TLS };
}

/** Returns the name of the transport that a route refers to, and its options if an operator has defined it. */
function transportOf({ Policy }: IngressRoute, settings: IngressSettings) {
  const name = Policy.Middlewares?.find(({ Kind }) => Kind === 'transport')?.Options?.['name'];
  const { transports } = ingressDefinitions(settings);
  return { name, transport: name === undefined ? undefined : transports.get(name.replace(/@.*/, '')) };
}

/** Returns a route with these backends, and with how those that speak HTTPS are verified. */
export function withIngressBackends(
  route: IngressRoute,
  backends: readonly IngressBackend[] | null,
  settings: IngressSettings,
): IngressRoute {
  const { transport } = transportOf(route, settings);
  return { ...route, Backends: backends?.map((backend) => withTls(backend, route.Host, transport)) ?? null };
}

/** A tenant could publish any free name, and would then decide about the logins of an operator's middleware. */
function isTrustedByOperator(host: string, namespace: string, scope: IngressScope): boolean {
  const settings = { ...scope.settings, RequireReservation: true };
  return namespace === 'default' || !ingressHostProblem(host, { namespace, holder: namespace, settings });
}

/** Returns the route that serves a middleware's URL, if the middleware may call its backends directly. */
function publishedAuthRoute(
  url: URL,
  owner: string | undefined,
  scope: IngressScope,
): IngressRoute | undefined {
  const isTrusted = ({ Namespace: namespace, Host }: IngressRoute): boolean =>
    owner === undefined ? isTrustedByOperator(Host, namespace, scope) : namespace === owner;
  return scope
    .routes(url.hostname)
    .filter(
      (route) => route.Problem === '' && isTrusted(route) && ingressPathCovers(route.Path, url.pathname),
    )
    .sort((a, b) => ingressPathRank(b.Path) - ingressPathRank(a.Path))[0];
}

/** Returns the instances of a forward authentication middleware's server, or undefined if it may not be called. */
function authBackends(
  middleware: IngressMiddleware,
  routeNamespace: string,
  scope: IngressScope,
): readonly IngressBackend[] | undefined {
  const url = URL.parse(middleware.Options?.['address'] ?? '');
  if (!url) return undefined;
  const isOperator = isOperatorName(middleware.Name);
  const own = middlewareNamespace(middleware, routeNamespace);
  const external = externalIngressBackend(url);
  const complete = (backends: readonly IngressBackend[]): IngressBackend[] =>
    backends.map((backend) => withTls({ ...backend, Protocol: external.Protocol }, url.hostname));
  const [, name, suffix, namespace = own] =
    /^([a-z0-9-]+)(\.service(?:\.([\w-]+)\.ns)?\.consul)?$/.exec(url.hostname) ?? [];
  if (name !== undefined && (suffix !== undefined || !isOperator)) {
    if (namespace !== own && !isOperator) return undefined;
    return complete(scope.instances(namespace, { name }));
  }
  // A node must not become an authentication server by taking its name.
  if (scope.isOfNode?.(url.hostname)) return isOperator ? [] : undefined;
  const route = publishedAuthRoute(url, isOperator ? undefined : own, scope);
  if (route) return withIngressBackends(route, route.Backends, scope.settings).Backends ?? [];
  if (isOperator) {
    // The host's job is stopped. DNS would only lead back to the ingress.
    const holder = scope.holderOf?.(url.hostname);
    if (holder !== undefined && isTrustedByOperator(url.hostname, holder, scope)) return [];
    const skips = middleware.Options?.['tls.insecureskipverify'] ?? '';
    return [withTls(external, '', new Map([['insecureskipverify', skips]]))];
  }
  const { Address: address, Port: port } = external;
  return isIP(address) === 0 ? undefined : complete(scope.instances(own, { address, port }));
}

function completed(
  middleware: IngressMiddleware,
  routeNamespace: string,
  scope: IngressScope,
): IngressMiddleware {
  const { Kind, Name, Options } = middleware;
  const operator = 'an operator can define it with "serai ingress configure -definitions"';
  if (Kind === 'reference')
    return closingMiddleware(`the middleware ${Name} is not defined, and may be a guard: ${operator}`);
  const path = Options?.['usersvariable'];
  const namespace = middlewareNamespace(middleware, routeNamespace);
  if (path !== undefined && !scope.hasVariable(namespace, path))
    return closingMiddleware(
      `the variable ${path} with the users of ${Name} is missing in namespace "${namespace}"`,
    );
  if (path !== undefined && scope.hasUsers?.(namespace, path) === false)
    return closingMiddleware(noUsersReason(path));
  if (Kind !== 'forwardauth') return middleware;
  const Backends = authBackends(middleware, routeNamespace, scope);
  if (Backends) return { ...middleware, Backends };
  return closingMiddleware(
    `the address of the forwardauth middleware ${Name} is neither a service nor a published host of this namespace: ${operator}`,
  );
}

const bytesOf = ({ Options, Backends }: IngressMiddleware): number =>
  JSON.stringify(Options).length +
  (Options?.['usersvariable'] ? variableBytes : 0) +
  (Backends?.length ?? 0) * backendBytes;

const labelsOfJob = (job: Job): TraefikLabels[] =>
  jobServices(job).map(({ service }) => traefikLabelsOfTags(service.Tags));

/** Returns a function that completes the routes of one cluster state. */
export function ingressRouteResolver(scope: IngressScope): (route: IngressRoute) => IngressRoute {
  const { middlewares: ofOperator } = ingressDefinitions(scope.settings);
  const ofJobs = new Map<string, ReadonlyMap<string, MiddlewareDefinition>>();
  const spent = new Map<string, number>();
  const find = (namespace: string, name: string): MiddlewareDefinition | undefined => {
    if (isOperatorName(name)) return ofOperator.get(name);
    const own = ofJobs.get(namespace) ?? middlewareDefinitions(scope.jobs(namespace).flatMap(labelsOfJob));
    ofJobs.set(namespace, own);
    return own.get(name) ?? ofOperator.get(`${name}@file`);
  };
  const chainOf = (declared: readonly IngressMiddleware[], namespace: string): IngressMiddleware[] => {
    const chain = declared.flatMap((each) => {
      if (each.Kind !== 'reference') return [each];
      const members = expandMiddlewares([each.Name], (name) => find(namespace, name)).chain;
      return each.Options?.['guardsonly'] ? members.filter(isGuardMiddleware) : members;
    });
    if (chain.length > maxRouteMiddlewares)
      return [closingMiddleware(`it has more than ${maxRouteMiddlewares} middlewares`)];
    return chain.map((each) => completed(each, namespace, scope));
  };
  return (route) => {
    const { Namespace, Policy } = route;
    const declared = Policy.Middlewares ?? [];
    const { Backends } = withIngressBackends(route, route.Backends, scope.settings);
    if (declared.length === 0 || route.Problem !== '') return { ...route, Backends };
    const { name, transport } = transportOf(route, scope.settings);
    const before = spent.get(Namespace) ?? 0;
    const chain =
      before > maxNamespaceMiddlewareBytes
        ? [closingMiddleware(middlewareSizeReason)]
        : chainOf(declared, Namespace);
    const rootBytes = transportRoots(transport).length * (Backends?.length ?? 0);
    spent.set(
      Namespace,
      chain.reduce((sum, each) => sum + bytesOf(each), before + rootBytes),
    );
    const Closed =
      closingReason(chain) ??
      (name === undefined || transport
        ? undefined
        : `the transport ${name} is not defined: an operator can define it with "serai ingress configure -definitions"`);
    const Middlewares = chain.filter(({ Kind }) => Kind !== 'closed');
    return {
      ...route,
      Backends,
      Policy: { ...Policy, Middlewares },
      ...(Closed !== undefined && { Closed }),
    };
  };
}
