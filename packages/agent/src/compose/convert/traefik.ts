// SPDX-License-Identifier: MPL-2.0
// Gives Compose services the `ingress.*` tags that the ingress's translator makes of their Traefik labels. A generated job
// has no closed routes: if a router cannot be converted, its whole host stays unpublished. Pure.

import type { IngressMiddleware } from '@serai/api';
import {
  closingReason,
  entrypointKind,
  expandMiddlewares,
  middlewareDefinitions,
  priorityTags,
  sharedMiddlewareTags,
  type TraefikLabels,
  type TraefikRouter,
  type TraefikSource,
  traefikLabelsOfTags,
  translateTraefikLabels,
} from '#ingress';
import { isAnyAddress, isYamlTrue, mappingOf, scalarString, stringList, stringMap } from '../read/values.ts';
import { type Finding, findingsOf } from './findings.ts';
import type { ComposeRoute, ComposeService } from './service-context.ts';

interface Source extends TraefikSource {
  readonly service: ComposeService;
}

/** The default port of Traefik's API and dashboard. */
const dashboardPort = 8080;

/** The note for a project whose Traefik has certificates. It does not apply to a cluster with an ACME CA. */
export const localCertificatesNote = `Traefik's certificates are not taken over: they come from the local CA unless "serai ingress configure -acme" has set another`;

/** Whether a Compose service runs Traefik. */
export const isTraefik = ({ section }: ComposeService): boolean =>
  /(^|\/)traefik([:@][^/]*)?$/.test(scalarString(section['image']) ?? '');

/** Returns the `traefik.*` labels of a Compose service. */
export function traefikLabelsOf({ section, fileLabels }: ComposeService): Record<string, string> {
  const all = {
    ...fileLabels,
    ...stringMap(section['labels']),
    ...stringMap(mappingOf(section['deploy'])['labels']),
  };
  return Object.fromEntries(Object.entries(all).filter(([key]) => /^traefik\./i.test(key)));
}

const namesResolver = (service: ComposeService): boolean =>
  Object.keys(traefikLabelsOf(service)).some((key) => /\.certresolver$/i.test(key));

const portOf = ({ listens }: ComposeService, backend: TraefikLabels): number =>
  Number(backend.get('loadbalancer.server.port') ?? Math.min(...listens));

function sourceOf(service: ComposeService, restriction: string | undefined): Source {
  const tags = Object.entries(traefikLabelsOf(service)).map(([key, value]) =>
    /^traefik\.enable$/i.test(key) ? `${key}=${isYamlTrue(value)}` : `${key}=${value}`,
  );
  const backendProblem = (backend: TraefikLabels): string | undefined => {
    const port = portOf(service, backend);
    if (service.network !== 'bridge') return 'the service is not on a bridge network';
    return Number.isInteger(port) && port >= 1 && port <= 65_535
      ? restriction
      : 'its port is unknown: add the label traefik.http.services.<name>.loadbalancer.server.port';
  };
  return { service, name: service.name, labels: traefikLabelsOfTags(tags), backendProblem };
}

/** Only a cluster knows its operator's middlewares, and the project's services get other names there. */
function middlewareProblem({ Kind, Name }: IngressMiddleware): string | undefined {
  if (Kind === 'reference') return `its middleware ${Name} is defined elsewhere and may restrict access`;
  return Kind === 'forwardauth'
    ? `the address of its middleware ${Name} (forwardauth) cannot be converted: import without it, and add ingress.forward_auth`
    : undefined;
}

/** Names the requests of a router's routes for HTTPS. */
const secureAddresses = ({ routes }: TraefikRouter<Source>): string[] =>
  routes
    .filter((tags) => !tags.includes('ingress.tls=off'))
    .flatMap((tags) => {
      const path = tags.find((tag) => tag.startsWith('ingress.path='));
      return tags.filter((tag) => tag.startsWith('ingress.host=')).map((host) => `${host} ${path}`);
    });

/**
 * Returns the routers in the services' Traefik labels, with their problems. Each service is translated alone, since the ingress
 * applies priorities and other services' middlewares itself. A second translation of all together finds problems and notes.
 */
function checkedRouters(sources: readonly Source[]): TraefikRouter<Source>[] {
  const shared = middlewareDefinitions(sources.map(({ labels }) => labels));
  const problemWithShared = (middleware: IngressMiddleware): string | undefined => {
    if (middleware.Kind !== 'reference') return middlewareProblem(middleware);
    const { chain } = expandMiddlewares([middleware.Name], (name) => shared.get(name));
    return closingReason(chain) ?? chain.map(middlewareProblem).find(Boolean);
  };
  const routers = sources.flatMap((source) =>
    translateTraefikLabels([source], { middlewareProblem: problemWithShared }),
  );
  const together = translateTraefikLabels(sources, { middlewareProblem });
  const withTls = new Map(
    routers
      .filter(({ scheme }) => scheme === 'https')
      .flatMap((router) => secureAddresses(router).map((address) => [address, router.name] as const)),
  );
  return routers.map((router) => {
    const same = together.filter(({ source, name }) => source === router.source && name === router.name);
    const rejected = same.find(({ problem }) => problem !== undefined);
    if (rejected) return rejected;
    // `either` has no TLS label, so only Traefik's own configuration says whether the router gets HTTPS requests.
    const rival = router.scheme === 'either' && secureAddresses(router).find((each) => withTls.has(each));
    const unclear = rival
      ? `the router ${withTls.get(rival)} has the same host and path with TLS, so this one needs tls=true or entrypoints=web`
      : undefined;
    return { ...router, notes: same[0]?.notes ?? router.notes, problem: router.problem ?? unclear };
  });
}

/** Returns the routers of a stack. One that shares a host with a router that has a problem gets one too. */
function routersOf(services: readonly ComposeService[]): TraefikRouter<Source>[] {
  const restriction = services.filter(isTraefik).map(restrictionOf).find(Boolean);
  const sources = services.filter((each) => !isTraefik(each)).map((each) => sourceOf(each, restriction));
  const routers = checkedRouters(sources);
  const hostsOf = ({ hosts, routes }: TraefikRouter<Source>): string[] => [
    ...hosts.map((host) => `ingress.host=${host}`),
    ...routes.flat().filter((tag) => tag.startsWith('ingress.host=')),
  ];
  const closed = new Map(
    routers.flatMap((router) =>
      router.problem ? hostsOf(router).map((host) => [host, router.name] as const) : [],
    ),
  );
  return routers.map((router) => {
    const other = hostsOf(router)
      .map((host) => closed.get(host))
      .find(Boolean);
    return {
      ...router,
      problem: router.problem ?? (other && `it would also receive the requests of the router ${other}`),
    };
  });
}

/**
 * Gives Compose services the ingress routes that their Traefik labels describe, and reports what is not converted. If
 * there is any route, the stack's own Traefik is left out.
 */
export function applyTraefikLabels(
  services: readonly ComposeService[],
  findings: Finding[],
): readonly ComposeService[] {
  const note = (kind: Finding['kind'], ...texts: string[]): void =>
    void findings.push(...findingsOf(kind, texts));
  const routers = routersOf(services);
  const published = routers.filter(({ problem, routes }) => problem === undefined && routes.length > 0);
  for (const { source, name, problem, notes } of routers)
    if (problem === undefined) note('difference', ...notes.map((text) => `${source.name}: ${text}`));
    // Without any route, the stack's own Traefik stays, and serves the router.
    else if (published.length === 0 && services.some(isTraefik))
      note('risk', `${source.name}: the Traefik router ${name} is not published: ${problem}`);
    else
      note(
        'error',
        `${source.name}: the Traefik router ${name} is not published: ${problem}. Change or remove it, or keep Traefik with -ingress=false`,
      );
  if (published.length === 0) return services;
  note(
    'detail',
    "Traefik labels became ingress tags, which need a node with the ingress (serai up -ingress). Settings in Traefik's own configuration do not apply. To keep Traefik, pass -ingress=false",
    'the ingress responds with 504 if a service takes more than 5m to start a response',
  );
  const usesTls = published.some(({ routes }) => routes.some((tags) => !tags.includes('ingress.tls=off')));
  if (usesTls && services.some((each) => isTraefik(each) || namesResolver(each)))
    note('difference', localCertificatesNote);
  return services.flatMap((service) => {
    if (isTraefik(service)) {
      note('difference', ...replacementRemarks(service));
      return [];
    }
    const routes = routesOf(published.filter(({ source }) => source.service === service));
    const { labels } = sourceOf(service, undefined);
    return [{ ...service, routes, sharedMiddlewares: sharedMiddlewareTags(labels, middlewareProblem) }];
  });
}

/** Describes what is lost with a Traefik service that the ingress replaces. */
function replacementRemarks({ name, section, ports }: ComposeService): string[] {
  const others = new Set(
    ports.flatMap(({ published }) => (published && published !== 80 && published !== 443 ? published : [])),
  );
  const aliases = Object.values(mappingOf(section['networks'])).flatMap((each) =>
    stringList(mappingOf(each)['aliases']),
  );
  return [
    'left out, since the ingress replaces it',
    ...(others.size > 0
      ? [`nothing serves its ports ${[...others].join(', ')}: the ingress uses 80 and 443 by default`]
      : []),
    ...(aliases.length > 0
      ? [`its aliases ${aliases.join(', ')} now resolve through the node's DNS servers`]
      : []),
  ].map((text) => `${name}: ${text}`);
}

/** Returns how a Traefik service restricts access to its routers in a way that the ingress would not, if it does. */
function restrictionOf({ name, section, variables, ports, network }: ComposeService): string | undefined {
  const settings = JSON.stringify([section['command'], Object.fromEntries(variables)]);
  const entryPointKeys = settings.match(/entrypoints[._][\w.-]*/gi) ?? [];
  if (entryPointKeys.some((key) => /[._]http[._](middlewares|tls[._]options)/i.test(key)))
    return `an entry point of ${name} has middlewares or TLS options`;
  if (/providers[._](docker|swarm)[._]constraints/i.test(settings))
    return `the provider constraints of ${name} may exclude it`;
  const entrypoints = [
    ...settings.matchAll(/entrypoints[._]([\w-]+)[._]address(?:=|"[:,]"| )([^"\s]*):(\d+)/gi),
  ]
    .map(([, id = '', address = '', port]) => ({ id, address, port: Number(port) }))
    .filter(({ id }) => entrypointKind(id, undefined) !== undefined);
  const bound = entrypoints.find(({ address }) => !isAnyAddress(address));
  if (bound) return `${name} listens only on ${bound.address}, but the ingress would serve all addresses`;
  if (network === 'host') return undefined;
  // Without entry points in the Compose file, any port but the dashboard's may serve the routers.
  const serving = ports.filter(({ target }) =>
    entrypoints.length > 0 ? entrypoints.some(({ port }) => port === target) : target !== dashboardPort,
  );
  if (serving.length === 0)
    return `${name} publishes no HTTP port, but the ingress would serve all addresses`;
  const restricted = serving.find(
    ({ target }) => !serving.some((each) => each.target === target && isAnyAddress(each.address)),
  );
  return (
    restricted &&
    `${name} is published only on ${restricted.address}, but the ingress would serve all addresses`
  );
}

/** Combines the routers of one service into as few sets of tags as possible. */
function routesOf(routers: readonly TraefikRouter<Source>[]): ComposeRoute[] {
  const merged = new Map<string, { port: number; hosts: Set<string>; rest: string[]; ranks: string[] }>();
  for (const router of routers)
    for (const tags of router.routes) {
      const port = portOf(router.source.service, router.backend);
      const rest = tags.filter((tag) => !tag.startsWith('ingress.host='));
      const route = merged.get(`${port} ${rest}`) ?? { port, hosts: new Set(), rest, ranks: [] };
      merged.set(`${port} ${rest}`, route);
      for (const tag of tags) if (!rest.includes(tag)) route.hosts.add(tag);
      route.ranks.push(...priorityTags(router, tags));
    }
  return [...merged.values()].map(({ port, hosts, rest, ranks }) => ({
    port,
    tags: [...hosts, ...rest, ...ranks],
  }));
}
