// SPDX-License-Identifier: MPL-2.0
// Finds the route for a request to the ingress, applies the route's access rules, and chooses a backend.

import { createHash, timingSafeEqual } from 'node:crypto';
import type { OutgoingHttpHeaders } from 'node:http';
import type { IngressBackend, IngressMiddleware, IngressRoute } from '@serai/api';
import { type Cidr, type Clock, parseCidr } from '#base';
import type { SharedMemory } from '#supervisor';
import { ingressStrippedPrefix } from '../routes/backends.ts';
import { wildcardOfHost } from '../routes/hosts.ts';
import { listOfLabel } from '../routes/labels.ts';
import { isGuardedIngressPolicy } from '../routes/middlewares.ts';
import {
  ingressPathCovers,
  ingressPathPrefix,
  ingressPathRank,
  isExactIngressPath,
} from '../routes/paths.ts';
import type { Backend } from './backend.ts';
import { type LocalResponse, tooManyRequests } from './exchange.ts';
import { clientLimitKey, isInNetworks } from './headers.ts';
import { NodeRateLimiter, type Rate } from './limits/node-rate.ts';

/** Time in milliseconds for which a backend that refused a connection is tried only after all others. */
const penaltyMs = 5_000;
/** The burst that `ingress.rate_limit` allows, in seconds of its rate. */
const burstSeconds = 10;

/** Parses the networks of an ingress allow-list, which were validated before. */
export const parseNetworks = (texts: readonly string[] | null): Cidr[] =>
  (texts ?? []).flatMap((text) => parseCidr(text, { prefixOptional: true }) ?? []);

const authServerKey = ({ Name, Options }: IngressMiddleware): string => `${Name} ${Options?.['address']}`;

/** The headers in which common authentication servers name the user. Those that start with `X-Forwarded-` never pass. */
const identityHeader =
  /^(remote-(user|name|email|groups)|x-(auth-request|authentik|webauth|vouch|pomerium)-.*|x-(remote-user|auth-user))$/;

/** Returns the headers in which a route's logins name the user, or undefined if it has no such login. */
function identityHeadersOf({ Policy, Closed }: IngressRoute): string[] | undefined {
  const logins = (Policy.Middlewares ?? []).filter(
    ({ Kind, Options }) => Kind === 'forwardauth' || (Kind === 'basicauth' && Options?.['headerfield']),
  );
  if (logins.length === 0 && !Closed) return undefined;
  return logins
    .flatMap(({ Kind, Options }) =>
      listOfLabel(Options?.[Kind === 'basicauth' ? 'headerfield' : 'authresponseheaders']),
    )
    .map((name) => name.toLowerCase().replaceAll('_', '-'))
    .filter((name) => !/^(authorization|cookie|content-length|x-real-ip|x-forwarded-.*)$/.test(name));
}

/** A route of the ingress process, with its balancing and rate limiting state. */
export class Route {
  #spec: IngressRoute;
  readonly #clock: Clock;
  readonly #memory: SharedMemory | undefined;
  #allowed: readonly Cidr[] | undefined;
  #limiter: NodeRateLimiter | undefined;
  #members: { readonly backend: Backend; readonly target: IngressBackend; credit: number }[] = [];
  #authServers: ReadonlyMap<string, Route> | undefined;
  /** The headers in which the logins of its host or job name the user, if they have any. */
  identityHeaders: readonly ReadonlySet<string>[] | undefined;

  constructor(spec: IngressRoute, clock: Clock, memory?: SharedMemory) {
    this.#memory = memory;
    this.#spec = spec;
    this.#clock = clock;
  }

  get spec(): IngressRoute {
    return this.#spec;
  }

  get backends(): Backend[] {
    return this.#members.map(({ backend }) => backend);
  }

  update(spec: IngressRoute, backendOf: (target: IngressBackend) => Backend): void {
    if (spec.Policy.RateLimit !== this.#spec.Policy.RateLimit) this.#limiter = undefined;
    this.#spec = spec;
    this.#allowed = undefined;
    const credits = new Map(this.#members.map(({ backend, credit }) => [backend, credit]));
    this.#members = (spec.Backends ?? []).map((target) => {
      const backend = backendOf(target);
      return { backend, target, credit: credits.get(backend) ?? 0 };
    });
    const before = this.#authServers;
    const servers = new Map<string, Route>();
    for (const middleware of spec.Policy.Middlewares ?? []) {
      if (middleware.Kind !== 'forwardauth') continue;
      const Policy = { ...spec.Policy, StripPath: false, Middlewares: null };
      const Backends = (middleware.Backends ?? []).map(({ StripPrefix: _, ...backend }) => backend);
      const server = before?.get(authServerKey(middleware)) ?? new Route(spec, this.#clock);
      server.update({ ...spec, Policy, Backends }, backendOf);
      servers.set(authServerKey(middleware), server);
    }
    this.#authServers = servers.size > 0 ? servers : undefined;
  }

  /** The route's backends, and those of each of its authentication servers. A request needs one of each. */
  get pools(): (readonly Backend[])[] {
    const servers = [...(this.#authServers?.values() ?? [])];
    return [this, ...servers].map((route) => route.#members.map(({ backend }) => backend));
  }

  /** Returns the route to the authentication server of one of this route's middlewares. */
  authServer(middleware: IngressMiddleware): Route | undefined {
    return this.#authServers?.get(authServerKey(middleware));
  }

  /** Returns a limiter for one of this route's rates, which counts the requests to all of the node's processes. */
  rateLimiter(rate: Rate): NodeRateLimiter {
    const { Namespace, Host, Path } = this.#spec;
    const name = `${Namespace} ${Host}${Path} ${rate.name}`;
    return new NodeRateLimiter({ ...rate, name }, this.#clock, this.#memory);
  }

  backendWithId(id: string): Backend | undefined {
    return this.#members.find(({ backend }) => backend.id === id)?.backend;
  }

  /** Removes what a client says about its own identity. An application may believe that on its open paths too. */
  removeIdentity(headers: OutgoingHttpHeaders): void {
    if (!this.identityHeaders) return;
    for (const given of Object.keys(headers)) {
      const name = given.replaceAll('_', '-');
      if (identityHeader.test(name) || this.identityHeaders.some((names) => names.has(name)))
        delete headers[given];
    }
  }

  /** Whether the route turns some clients away. */
  get isGuarded(): boolean {
    const { Policy, Closed } = this.#spec;
    return Boolean(Closed) || Policy.RateLimit > 0 || isGuardedIngressPolicy(Policy);
  }

  /** Returns the response with which a client is turned away, or undefined if it may pass. */
  refusal(address: string, authorization: string | undefined): LocalResponse | undefined {
    const { Allow, RateLimit, BasicAuth } = this.#spec.Policy;
    if (this.#spec.Closed)
      return {
        status: 503,
        text: 'this route is closed, because a guard can\'t be applied: see "serai ingress status"',
      };
    this.#allowed ??= parseNetworks(Allow);
    if (Allow?.length && !isInNetworks(this.#allowed, address))
      return { status: 403, text: `the address ${address} may not access this site` };
    if (RateLimit > 0)
      this.#limiter ??= this.rateLimiter({ name: '', perSecond: RateLimit, burst: RateLimit * burstSeconds });
    const waitMs = this.#limiter?.take(clientLimitKey(address)) ?? 0;
    if (waitMs > 0) return tooManyRequests(waitMs);
    if (!BasicAuth?.length || isAuthorized(BasicAuth, authorization ?? '')) return undefined;
    const headers = { 'www-authenticate': `Basic realm="${this.#spec.Host}", charset="UTF-8"` };
    return { status: 401, text: 'this site needs a user name and password', headers };
  }

  /** Returns the path prefix that is removed from the requests to one of the route's backends. `/` removes nothing. */
  strippedPrefix(backend: Backend): string {
    return ingressStrippedPrefix(this.#spec, this.#members.find((each) => each.backend === backend)?.target);
  }

  /** Returns the `Host` of a request to one of the route's backends. */
  authorityFor({ target: { Address, Port, Protocol } }: Backend, requested: string): string {
    if (!this.#spec.Policy.Middlewares?.some(({ Kind }) => Kind === 'backendhost')) return requested;
    const host = Address.includes(':') ? `[${Address}]` : Address;
    return Port === (Protocol === 'https' ? 443 : 80) ? host : `${host}:${Port}`;
  }

  /** Chooses the preferred backend, or one by smooth weighted round-robin. Those that failed recently come last. */
  choose(tried: readonly Backend[], preferred?: Backend): Backend | undefined {
    const left =
      tried.length === 0 ? this.#members : this.#members.filter(({ backend }) => !tried.includes(backend));
    if (left.length < 2) return left[0]?.backend;
    if (preferred && left.some(({ backend }) => backend === preferred)) return preferred;
    const sinceMs = this.#clock.monotonicMs() - penaltyMs;
    const sound = left.filter(({ backend }) => backend.failedMs < sinceMs);
    let best: (typeof left)[number] | undefined;
    let total = 0;
    for (const member of sound.length > 0 ? sound : left) {
      member.credit += member.target.Weight;
      total += member.target.Weight;
      if (!best || member.credit > best.credit) best = member;
    }
    if (best) best.credit -= total;
    return best?.backend;
  }
}

function isAuthorized(users: readonly string[], authorization: string): boolean {
  const credentials = Buffer.from(/^basic +(\S+)$/i.exec(authorization)?.[1] ?? '', 'base64');
  const at = credentials.indexOf(':') + 1;
  const hash = createHash('sha256').update(credentials.subarray(at)).digest('hex');
  const given = Buffer.concat([credentials.subarray(0, at), Buffer.from(hash)]);
  return users.some((user) => user.length === given.length && timingSafeEqual(Buffer.from(user), given));
}

/**
 * Returns the path by which the ingress matches a request: decoded and without empty segments or `;` parameters, as a
 * backend may read it. Returns undefined if it has `.` or `..` segments, with which a request could leave its route.
 */
export function matchedPath(target: string): string | undefined {
  const end = target.indexOf('?');
  const path = end < 0 ? target : target.slice(0, end);
  if (path[0] !== '/' || path.includes('#')) return undefined;
  if (!/[%\\;]|\/[./]/.test(path)) return path;
  const segments = path
    .replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
    .split(/[/\\]/)
    .map((segment) => segment.split(';', 1)[0])
    .filter((segment) => segment !== '');
  return segments.some((segment) => segment === '.' || segment === '..')
    ? undefined
    : `/${segments.join('/')}`;
}

/** Whether only its encoded slashes keep a request's path from being matched, as in `/files/..%2Fname`. */
export const hasOnlyEncodedDots = (target: string): boolean =>
  matchedPath(target.replace(/%(2f|5c)/gi, '_')) !== undefined;

/** Folds a path's letter case as loosely as any backend does, for which `ſ`, `ı` and the Kelvin sign may be ASCII letters. */
function foldCase(path: string): string {
  if (!/[\x80-\xff]/.test(path)) return path.toLowerCase();
  return Buffer.from(path, 'latin1').toString().replaceAll('İ', 'i').toUpperCase().toLowerCase();
}

/** Whether a backend may read a case-folded path as one under a prefix. Some ignore an extension or trailing spaces. */
function resembles(folded: string, routePath: string): boolean {
  const prefix = ingressPathPrefix(routePath);
  if (isExactIngressPath(routePath)) {
    const stem = prefix.toLowerCase().replace(/\/$/, '');
    return folded.startsWith(stem) && /^(\/?|[\0- .][^/]*)$/.test(folded.slice(stem.length));
  }
  const next = prefix === routePath ? (folded[prefix.length] ?? '/') : '/';
  return folded.startsWith(prefix.toLowerCase()) && (next === '/' || next === '.' || next <= ' ');
}

/** The routes of the ingress process, by host and path prefix. */
export class RouteTable {
  readonly #clock: Clock;
  readonly #memory: SharedMemory;
  /** Each host's routes, longest path first. */
  #hosts = new Map<string, Route[]>();

  constructor(clock: Clock, memory: SharedMemory) {
    this.#memory = memory;
    this.#clock = clock;
  }

  get all(): Route[] {
    return [...this.#hosts.values()].flat();
  }

  update(specs: readonly IngressRoute[], backendOf: (target: IngressBackend) => Backend): void {
    const keyOf = ({ Namespace, Host, Path }: IngressRoute): string => `${Namespace} ${Host}${Path}`;
    const known = new Map(this.all.map((route) => [keyOf(route.spec), route]));
    this.#hosts = new Map();
    for (const spec of specs.toSorted((a, b) => ingressPathRank(b.Path) - ingressPathRank(a.Path))) {
      const route = known.get(keyOf(spec)) ?? new Route(spec, this.#clock, this.#memory);
      known.delete(keyOf(spec));
      route.update(spec, backendOf);
      if (!this.#hosts.get(spec.Host)?.push(route)) this.#hosts.set(spec.Host, [route]);
    }
    // A request that is between two attempts must not find a removed backend.
    for (const route of known.values())
      route.update(
        { ...route.spec, Policy: { ...route.spec.Policy, Middlewares: null }, Backends: [] },
        backendOf,
      );
    this.#shareIdentityHeaders();
  }

  #shareIdentityHeaders(): void {
    const routes = this.all;
    const keysOf = ({ Host, Namespace, JobID }: IngressRoute): string[] => [Host, `${Namespace} ${JobID}`];
    const known = new Map<string, Set<string>>();
    for (const { spec } of routes) {
      const names = identityHeadersOf(spec);
      for (const key of names ? keysOf(spec) : []) {
        const all = known.get(key) ?? new Set<string>();
        for (const name of names ?? []) all.add(name);
        known.set(key, all);
      }
    }
    for (const route of routes) {
      const sets = keysOf(route.spec).flatMap((key) => known.get(key) ?? []);
      route.identityHeaders = sets.length > 0 ? sets : undefined;
    }
  }

  /** Returns the route of a host whose requests are all treated alike, whatever their paths are. */
  soleRoute(host: string): Route | undefined {
    const [route, other] = this.#hosts.get(host) ?? this.#hosts.get(wildcardOfHost(host)) ?? [];
    const readsPath = route?.spec.Policy.Middlewares?.some(({ Kind }) =>
      /^forwardauth$|prefix|path|regex/.test(Kind),
    );
    return route?.spec.Path === '/' && !other && !readsPath ? route : undefined;
  }

  /** Returns the route with the longest prefix that covers the path. A wildcard applies only to hosts without routes. */
  find(host: string, path: string): Route | undefined {
    return (this.#hosts.get(host) ?? this.#hosts.get(wildcardOfHost(host)))?.find(({ spec }) =>
      ingressPathCovers(spec.Path, path),
    );
  }

  /**
   * Returns the routes whose access rules apply to a request for a path on `route`: that route, and each guarded one with
   * a longer prefix that the backend may take the path for, such as `/admin` for `/Admin` or `/admin.json`.
   */
  guardsOf(route: Route, path: string): Route[] {
    const guards = [route];
    let folded: string | undefined;
    for (const other of this.#hosts.get(route.spec.Host) ?? []) {
      if (ingressPathRank(other.spec.Path) <= ingressPathRank(route.spec.Path)) break;
      if (!other.isGuarded) continue;
      folded ??= foldCase(path);
      if (resembles(folded, other.spec.Path)) guards.push(other);
    }
    return guards;
  }
}
