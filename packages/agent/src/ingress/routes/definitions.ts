// SPDX-License-Identifier: MPL-2.0
// The middlewares, routers, backends and transports that an operator defines, in the format of Traefik's dynamic
// configuration. Only these may name an address outside the cluster. Pure.

import { X509Certificate } from 'node:crypto';
import { createRequire } from 'node:module';
import { IngressBackend, type IngressRoute, type IngressSettings, make } from '@serai/api';
import { AppError } from '#base';
import { isSecretMiddlewareOption } from '#model';
import { routesOfPublication } from './job-routes.ts';
import { objectsOfLabels, type TraefikLabels } from './labels.ts';
import {
  closingReason,
  expandMiddlewares,
  type MiddlewareDefinition,
  middlewareDefinitions,
  readMiddleware,
} from './middlewares.ts';
import { publicationsOfRouter } from './publications.ts';
import { translateTraefikLabels } from './traefik/translate.ts';

/** Maximum number of values in the operator's definitions for the ingress. More are rejected. */
const maxDefinitionValues = 5_000;
/** Maximum depth of the operator's definitions for the ingress. Deeper ones are rejected. */
const maxDefinitionDepth = 12;

/** What an operator has defined. */
interface IngressDefinitions {
  /** By name with `@file`. */
  readonly middlewares: ReadonlyMap<string, MiddlewareDefinition>;
  /** By name without `@file`. */
  readonly transports: ReadonlyMap<string, TraefikLabels>;
  readonly routes: readonly IngressRoute[];
  /** What the routers have that is not served. */
  readonly problems: readonly string[];
}

/** Converts a file of definitions to dotted keys. @throws AppError `invalid` */
export function parseIngressDefinitions(text: string): Record<string, string> {
  const labels = new Map<string, string>();
  const isScalar = (value: unknown): boolean => typeof value !== 'object' || value === null;
  const add = (key: string, value: unknown, depth: number): void => {
    if (depth > maxDefinitionDepth || labels.size >= maxDefinitionValues)
      throw new AppError('limit', `it has more than ${maxDefinitionValues} values, or is nested too deeply`);
    if (isScalar(value)) labels.set(key, String(value ?? '').trim());
    else if (Array.isArray(value) && value.every(isScalar)) labels.set(key, value.join());
    else if (Array.isArray(value))
      for (const [at, each] of value.entries()) add(`${key}[${at}]`, each, depth + 1);
    else if (Object.keys(value as object).length === 0) labels.set(key, 'true');
    else
      for (const [name, each] of Object.entries(value as object))
        add(`${key}${key && '.'}${name.toLowerCase()}`, each, depth + 1);
  };
  try {
    const yaml = createRequire(import.meta.url)('yaml') as typeof import('yaml');
    // The library's pretty errors quote the line, which may have a secret.
    add('', yaml.parse(text, { merge: true, prettyErrors: false }), 0);
  } catch (error) {
    throw new AppError(
      'invalid',
      `the definitions can't be read as YAML or JSON: ${AppError.from(error).message}`,
    );
  }
  // Sections without content.
  for (const [key, value] of labels)
    if (key.split('.').length < 3 && (value === '' || value === 'true')) labels.delete(key);
  return Object.fromEntries(labels);
}

/** Returns the backend for a URL outside the cluster. */
export const externalIngressBackend = ({ protocol, hostname, port }: URL): IngressBackend =>
  make(IngressBackend, {
    Address: hostname.replace(/^\[|\]$/g, ''),
    Port: Number(port) || (protocol === 'https:' ? 443 : 80),
    Protocol: protocol.slice(0, -1),
    Weight: 1,
  });

const urlsOf = (backend: TraefikLabels): (URL | null)[] =>
  [...backend]
    .filter(([key]) => /^loadbalancer\.servers\[\d+\]\.url$/.test(key))
    .map(([, url]) => URL.parse(url));

function serversProblem(backend: TraefikLabels): string | undefined {
  const urls = urlsOf(backend);
  const isValid = (url: URL | null): boolean =>
    url !== null && /^(https?|h2c):\/\/[^/@?#]+\/?$/.test(url.href) && url.protocol === urls[0]?.protocol;
  return urls.length > 0 && urls.every(isValid)
    ? undefined
    : 'its service needs loadBalancer.servers with URLs of one scheme, such as http://192.168.1.5:5000, without a path';
}

function read({ Definitions, TraefikEntrypoints: entrypoints }: IngressSettings): IngressDefinitions {
  const all: TraefikLabels = new Map(Object.entries(Definitions ?? {}));
  // Without the middlewares, the routers keep them as references, which the servers resolve as the operator's.
  const labels = new Map([...all].filter(([key]) => /^http\.(routers|services)\./.test(key)));
  for (const [key, value] of labels)
    if (key.endsWith('.service')) labels.set(key, value.replace(/@file$/, ''));
  const source = { name: 'file', labels: labels.set('enable', 'true'), backendProblem: serversProblem };
  const hasRouters = objectsOfLabels(labels, 'http.routers.').size > 0;
  const routers = translateTraefikLabels(hasRouters ? [source] : [], { entrypoints });
  const routes = routers.flatMap((router) => {
    const Backends = urlsOf(router.backend).flatMap((url) => (url ? externalIngressBackend(url) : []));
    const owner = { Namespace: '', JobID: '', Service: `${router.name}@file` };
    return publicationsOfRouter(router)
      .flatMap((publication) => [...routesOfPublication(publication, owner)])
      .map((route) => ({ ...route, Backends, Problem: '' }));
  });
  const middlewares = [...middlewareDefinitions([all]).values()].map(
    ({ name, options }) => [`${name}@file`, { name: `${name}@file`, options }] as const,
  );
  return {
    middlewares: new Map(middlewares),
    transports: objectsOfLabels(all, 'http.serverstransports.'),
    routes,
    problems: routers.flatMap(({ name, problem, notes }) =>
      (problem ? [problem] : notes).map((text) => `router ${name}: ${text}`),
    ),
  };
}

const known = new WeakMap<IngressSettings, IngressDefinitions>();

/** Returns what an operator has defined in the ingress settings. */
export function ingressDefinitions(settings: IngressSettings): IngressDefinitions {
  const definitions = known.get(settings) ?? read(settings);
  known.set(settings, definitions);
  return definitions;
}

/** Returns the roots of an operator's transport as PEM, or ''. */
export const transportRoots = (transport: TraefikLabels | undefined): string =>
  transport?.get('rootcas')?.replaceAll(',', '\n') ?? '';

function transportProblem(transport: TraefikLabels): string | undefined {
  const unknown = [...transport.keys()].find(
    (key) => !/^(servername|insecureskipverify|rootcas|)$/.test(key),
  );
  if (unknown) return `the ingress lacks its option ${unknown}`;
  try {
    if (transport.has('rootcas')) new X509Certificate(transportRoots(transport));
    return undefined;
  } catch {
    return 'rootCAs must be the text of PEM certificates, not their paths';
  }
}

/** Yields what the ingress can't apply of an operator's definitions. */
export function* ingressDefinitionProblems(settings: IngressSettings): Generator<string> {
  const { middlewares, transports, routes, problems } = ingressDefinitions(settings);
  for (const key of Object.keys(settings.Definitions ?? {}))
    if (!/^http\.(middlewares|routers|services|serverstransports)\.[^.@]+(\.|$)/.test(key))
      yield `${JSON.stringify(key)} is not below http.middlewares, http.routers, http.services or http.serversTransports`;
  for (const definition of middlewares.values()) {
    const { chain, notes } = readMiddleware(definition);
    yield* [closingReason(chain) ?? [], notes].flat();
  }
  const used = routes.flatMap(({ Policy }) => Policy.Middlewares ?? []);
  const names = [
    ...middlewares.keys(),
    ...used.flatMap(({ Kind, Name }) => (Kind === 'reference' ? `${Name}@file` : [])),
  ];
  for (const name of new Set(names))
    for (const { Kind, Name } of expandMiddlewares([name], (each) => middlewares.get(each)).chain)
      if (Kind === 'reference') yield `the middleware ${Name} is not defined`;
  for (const [name, transport] of transports) {
    const problem = transportProblem(transport);
    if (problem) yield `transport ${name}: ${problem}`;
  }
  yield* problems;
}

/** Returns why no job may publish a host, if one of the operator's routers has it. */
export const operatorHostProblem = (host: string, settings: IngressSettings): string | undefined =>
  ingressDefinitions(settings).routes.some(({ Host }) => Host === host)
    ? `${host} belongs to a router that an operator has defined: use another name`
    : undefined;

/** Returns the ingress settings without the password hashes and request headers in their definitions. */
export function redactedIngressSettings(settings: IngressSettings): IngressSettings {
  if (!settings.Definitions) return settings;
  const entries = Object.entries(settings.Definitions).map(
    ([key, value]) => [key, isSecretMiddlewareOption(key) ? '<redacted>' : value] as const,
  );
  return { ...settings, Definitions: Object.fromEntries(entries) };
}
