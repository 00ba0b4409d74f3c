// SPDX-License-Identifier: MPL-2.0
// Reads the routers in one service's Traefik labels, each on its own. Pure.

import { createHash } from 'node:crypto';
import type { IngressMiddleware } from '@serai/api';
import { isTrueLabel, listOfLabel, objectsOfLabels, type TraefikLabels } from '../labels.ts';
import {
  closingReason,
  expandMiddlewares,
  type MiddlewareDefinition,
  middlewareDefinitions,
  middlewareTags,
  normalizedReference,
} from '../middlewares.ts';
import { parseIngressTags } from '../tags.ts';
import { parseTraefikRule, type RuleMatch } from './rule.ts';

/** A service with Traefik labels. */
export interface TraefikSource {
  readonly name: string;
  readonly labels: TraefikLabels;
  /** Returns why the ingress can't reach one of the backends that the labels define, given its options. */
  readonly backendProblem: (backend: TraefikLabels) => string | undefined;
}

/** What Traefik has in its static configuration, and what the caller can't serve. */
export interface TraefikContext {
  readonly defaultRule?: string | undefined;
  /** Whether a host may have a node's variables. */
  readonly hasNodes?: boolean;
  /** What each entry point is: `http`, `https` or `tcp:<port>`. */
  readonly entrypoints?: Readonly<Record<string, string>> | null | undefined;
  /** Returns why a router with this middleware can't be served. */
  readonly middlewareProblem?: (middleware: IngressMiddleware) => string | undefined;
}

/** A Traefik router before it is compared with the others. */
export interface RouterDraft<Source> {
  readonly source: Source;
  readonly name: string;
  readonly backend: TraefikLabels;
  /** The host names in its rule. */
  readonly hosts: readonly string[];
  /** What it serves or, with a problem, keeps closed. The host of a TCP router is `tcp:<port>`. */
  readonly matches: readonly RuleMatch[];
  /** Traefik uses the matching router with the highest priority, by default the length of its rule. */
  readonly priority: number;
  /** `either` has no TLS options, so that its entry points decide. */
  readonly scheme: 'http' | 'https' | 'either';
  readonly chain: readonly IngressMiddleware[];
  /** The `ingress.*` tags for its backend. */
  readonly tags: readonly string[];
  readonly notes: readonly string[];
  readonly problem: string | undefined;
}

const plainEntrypoint = /^(web|http|insecure|web-?insecure)$/;
const secureEntrypoint = /^(web-?secured?|https|secure|web-?tls)$/;
const routerOption =
  /^(rule(syntax)?|entrypoints|service|middlewares|priority|observability\..*|tls(\.(certresolver|domains.*|options))?)$/;
const knownLabel =
  /^(enable$|(docker|swarm|nomad|consulcatalog)\.|(http|tcp)\.(routers|services|middlewares)\.|udp\.(routers|services)\.)/;
const translatedBackendOption =
  /^loadbalancer\.(server\.(port|scheme)|servers\[\d+\]\.url|serverstransport|passhostheader|sticky(\.cookie(\.(name|secure|httponly|samesite|maxage|path|domain))?)?|proxyprotocol(\.version)?)$/;
const noLabels: TraefikLabels = new Map();

/** Returns what a Traefik entry point is. The usual names count unless the operator has named an HTTP entry point. */
export function entrypointKind(name: string, entrypoints: TraefikContext['entrypoints']): string | undefined {
  const id = name.toLowerCase();
  const known = entrypoints ?? {};
  if (Object.hasOwn(known, id)) return known[id];
  if (Object.values(known).some((kind) => kind.startsWith('http'))) return undefined;
  return plainEntrypoint.test(id) ? 'http' : secureEntrypoint.test(id) ? 'https' : undefined;
}

/** Whether a router has TLS options. */
export const routerHasTls = (options: TraefikLabels): boolean =>
  [...options].some(([key, value]) => (key === 'tls' ? !/^false$/i.test(value) : key.startsWith('tls.')));

/** Returns why a router's TLS options keep it from being served, if they do. */
export const tlsOptionsProblem = (options: TraefikLabels): string | undefined =>
  /^default(@\w+)?$/.test(options.get('tls.options') ?? 'default')
    ? undefined
    : 'its TLS options may require client certificates, which the ingress does not check';

/** Returns the labels that Traefik's current versions don't have. */
export const unknownTraefikLabels = (labels: TraefikLabels): string[] =>
  [...labels.keys()].filter((key) => !knownLabel.test(key));

/** Returns a service's name as Traefik uses it in the names of routers and backends. */
const normalized = (name: string): string => name.match(/[\p{L}\p{N}]+/gu)?.join('-') ?? '';

/** Fills a service's name into Traefik's default rule. */
export const ruleOfTemplate = (template: string, name: string): string =>
  template.replace(/\{\{\s*(normalize\s+)?\.Name\s*\}\}/g, (_, normalize?: string) =>
    normalize ? normalized(name) : name,
  );

function stickyTag(name: string, backend: TraefikLabels): string {
  const option = (key: string): string | undefined => backend.get(`loadbalancer.sticky.cookie.${key}`);
  const parts = [
    option('name') || `_${createHash('sha256').update(name).digest('hex').slice(0, 5)}`,
    `Path=${option('path') || '/'}`,
    option('domain') && `Domain=${option('domain')}`,
    Number(option('maxage')) > 0 && `Max-Age=${option('maxage')}`,
    isTrueLabel(option('httponly')) && 'HttpOnly',
    isTrueLabel(option('secure')) && 'Secure',
    option('samesite') && `SameSite=${option('samesite')?.replace(/^./, (first) => first.toUpperCase())}`,
  ];
  return `ingress.sticky=${parts.filter(Boolean).join('; ')}`;
}

/** Finds the backend of a router, and translates its options. */
function readBackend(
  source: TraefikSource,
  { protocol, router }: { readonly protocol: 'http' | 'tcp'; readonly router: TraefikLabels },
): Pick<RouterDraft<unknown>, 'backend' | 'tags' | 'notes' | 'problem'> {
  const backends = objectsOfLabels(source.labels, `${protocol}.services.`);
  if (backends.size === 0) backends.set(normalized(source.name).toLowerCase(), noLabels);
  const [only = ''] = backends.size === 1 ? backends.keys() : [];
  const name = normalizedReference(router.get('service') ?? only);
  const backend = backends.get(name);
  if (!backend) {
    const why = name === '' ? 'it must name one of several backends' : `its backend ${router.get('service')}`;
    const problem = name === '' ? why : `${why} is not defined by the same service`;
    return { backend: noLabels, tags: [], notes: [], problem };
  }
  const option = (key: string): string | undefined => backend.get(`loadbalancer.${key}`);
  const keys = [...backend.keys()];
  const has = (prefix: string): boolean =>
    keys.some((key) => key.startsWith(`loadbalancer.${prefix}`) && backend.get(key) !== 'false');
  const url = URL.parse(option('servers[0].url') ?? '');
  const scheme = option('server.scheme') ?? url?.protocol.slice(0, -1) ?? 'http';
  const passesHost = isTrueLabel(option('passhostheader') ?? 'true');
  const tags = [
    scheme !== 'http' && `ingress.protocol=${scheme}`,
    scheme === 'https' && has('serverstransport') && `ingress.transport=${option('serverstransport')}`,
    has('sticky') && stickyTag(name, backend),
    has('proxyprotocol') && `ingress.proxy_protocol=${option('proxyprotocol.version') ?? 2}`,
    !passesHost && 'ingress.pass_host_header=false',
  ].filter((tag) => tag !== false);
  const foreign = keys.find((key) => !key.startsWith('loadbalancer.') || key === 'loadbalancer.server.url');
  const notes = keys
    .filter((key) => !translatedBackendOption.test(key))
    .map((key) => `the option ${key} of the backend ${name} is left out`);
  const problem = foreign
    ? `its backend has the option ${foreign}, but the ingress connects only to the service's own instances`
    : source.backendProblem(backend);
  return { backend, tags, notes, problem };
}

/** Traefik ignores a service with a misspelled label, which may have been meant as a guard. */
function spellingProblem({ labels }: TraefikSource, router: TraefikLabels): string | undefined {
  const label = unknownTraefikLabels(labels).find((key) => /^(http|tcp|frontend)\./.test(key));
  if (label) return `the ingress does not know traefik.${label}`;
  const option = [...router.keys()].find((key) => !routerOption.test(key) && key !== 'tls.passthrough');
  return option === undefined ? undefined : `the ingress does not know its option ${option}`;
}

const enableProblem = ({ labels }: TraefikSource): string | undefined =>
  isTrueLabel(labels.get('enable')) ? undefined : 'traefik.enable=true is missing';

interface Reading<Source> extends TraefikContext {
  readonly source: Source;
  readonly findMiddleware: (name: string) => MiddlewareDefinition | undefined;
}

function readHttpRouter<Source extends TraefikSource>(
  [name, router]: readonly [string, TraefikLabels],
  { source, findMiddleware, entrypoints, defaultRule = '', middlewareProblem, hasNodes }: Reading<Source>,
): RouterDraft<Source> {
  const rule = router.get('rule') || ruleOfTemplate(defaultRule, source.name);
  const { matches, isExact } = parseTraefikRule(rule, hasNodes);
  const listed = listOfLabel(router.get('entrypoints'));
  const kinds = new Set(listed.map((each) => entrypointKind(each, entrypoints)));
  const references = listOfLabel(router.get('middlewares'));
  const { chain, notes } = expandMiddlewares(references, findMiddleware);
  const backend = readBackend(source, { protocol: 'http', router });
  // Traefik would not have sent it any of the requests that the ingress gets.
  const unreachable =
    enableProblem(source) ??
    (rule === '' ? 'it has no rule, and no default rule is set' : undefined) ??
    (listed.length === 0 || kinds.has('http') || kinds.has('https')
      ? undefined
      : `its entry point ${listed[0]} may be private`);
  const guardProblem = spellingProblem(source, router) ?? tlsOptionsProblem(router);
  const problem =
    unreachable ??
    guardProblem ??
    (isExact ? undefined : 'its rule must have only Host, Path and PathPrefix, with valid values') ??
    (matches.every(({ host }) => host !== undefined) ? undefined : 'its rule needs a Host') ??
    backend.problem ??
    closingReason(chain) ??
    chain.map((middleware) => middlewareProblem?.(middleware)).find(Boolean) ??
    parseIngressTags(['ingress.host=a', ...backend.tags, ...middlewareTags(chain)]).errors[0];
  const isGuarded = references.length > 0 || guardProblem !== undefined;
  const isSecure = routerHasTls(router) || (kinds.has('https') && !kinds.has('http'));
  return {
    source,
    name,
    chain,
    problem,
    backend: backend.backend,
    tags: backend.tags,
    hosts: matches.flatMap(({ host }) => host ?? []),
    matches: problem === undefined || (isGuarded && unreachable === undefined) ? matches : [],
    priority: Number(router.get('priority')) || rule.length,
    scheme: isSecure ? 'https' : kinds.has('http') && !kinds.has('https') ? 'http' : 'either',
    notes: [...backend.notes, ...notes],
  };
}

/** Returns the networks of a TCP router's middlewares, or undefined unless they are one allow list. */
function tcpAllowList({ labels }: TraefikSource, references: readonly string[]): string | undefined {
  const name = normalizedReference(references[0] ?? '');
  const options = middlewareDefinitions([labels], 'tcp.middlewares.').get(name)?.options;
  if (references.length !== 1 || options?.size !== 1) return undefined;
  return options.get('ipallowlist.sourcerange') ?? options.get('ipwhitelist.sourcerange');
}

function readTcpRouter<Source extends TraefikSource>(
  [name, router]: readonly [string, TraefikLabels],
  { source, entrypoints }: Reading<Source>,
): RouterDraft<Source> {
  const listed = listOfLabel(router.get('entrypoints'));
  const ports = listed.flatMap((each) => entrypointKind(each, entrypoints)?.match(/^tcp:.*/)?.[0] ?? []);
  const references = listOfLabel(router.get('middlewares'));
  const allowed = tcpAllowList(source, references);
  const backend = readBackend(source, { protocol: 'tcp', router });
  const tags = [...backend.tags, ...(allowed === undefined ? [] : [`ingress.allow=${allowed}`])];
  const serverName = /^HostSNI\(\s*[`"]([^`"]+)[`"]\s*\)$/i.exec(router.get('rule') ?? '')?.[1];
  const passesThrough = isTrueLabel(router.get('tls.passthrough'));
  const isNamed = serverName !== '*';
  const problem =
    enableProblem(source) ??
    spellingProblem(source, router) ??
    (ports.length > 0 ? undefined : `no TCP port is set for its entry point ${listed[0] ?? '(none)'}`) ??
    (routerHasTls(router) && !passesThrough
      ? 'the ingress does not terminate TLS on TCP ports'
      : undefined) ??
    (serverName === undefined || (isNamed && !passesThrough) ? 'its rule must be HostSNI(`*`)' : undefined) ??
    (references.length > 0 && allowed === undefined
      ? "its only middleware must be an allow list in the same service's tags"
      : undefined) ??
    backend.problem ??
    parseIngressTags(['ingress.tcp=1', ...tags]).errors[0];
  return {
    source,
    name,
    problem,
    tags,
    backend: backend.backend,
    hosts: [],
    chain: [],
    priority: 0,
    matches: problem === undefined ? ports.map((host) => ({ host })) : [],
    scheme: 'either',
    notes: [
      ...backend.notes,
      ...(isNamed ? [`the router ${name} gets its whole port, for any server name`] : []),
    ],
  };
}

/** Returns a router that is not served, and covers nothing. */
export const unservedRouter = <Source>(
  source: Source,
  name: string,
  problem: string,
): RouterDraft<Source> => ({
  source,
  name,
  problem,
  backend: noLabels,
  hosts: [],
  matches: [],
  priority: 0,
  scheme: 'either' as const,
  chain: [],
  tags: [],
  notes: [],
});

/** Reads the routers of a service. As in Traefik, one that defines no router and no TCP or UDP backend gets an HTTP router. */
export function readRouters<Source extends TraefikSource>(reading: Reading<Source>): RouterDraft<Source>[] {
  const { source } = reading;
  const { labels } = source;
  if (labels.size === 0 || (labels.has('enable') && !isTrueLabel(labels.get('enable')))) return [];
  const routers = objectsOfLabels(labels, 'http.routers.');
  const has = (pattern: RegExp): boolean => labels.keys().some((key) => pattern.test(key));
  if (routers.size === 0 && (has(/^http\./) || !has(/^(tcp|udp)\./))) routers.set(source.name, noLabels);
  return [
    ...[...routers].map((router) => readHttpRouter(router, reading)),
    ...[...objectsOfLabels(labels, 'tcp.routers.')].map((router) => readTcpRouter(router, reading)),
    ...[...objectsOfLabels(labels, 'udp.routers.').keys()].map((name) =>
      unservedRouter(source, name, 'the ingress does not forward UDP'),
    ),
  ];
}
