// SPDX-License-Identifier: MPL-2.0
// Translates the Traefik labels of a job's or a Compose project's services to `ingress.*` tags. A route never has less
// protection than Traefik gave it: a guarded router that can't be served keeps its hosts and paths closed. Pure.

import { objectsOfLabels, type TraefikLabels } from '../labels.ts';
import { isGuardMiddleware, middlewareDefinitions, middlewareTags } from '../middlewares.ts';
import { ingressPathIncludes } from '../paths.ts';
import {
  type RouterDraft,
  readRouters,
  type TraefikContext,
  type TraefikSource,
  unknownTraefikLabels,
  unservedRouter,
} from './routers.ts';

/** Maximum number of Traefik routers, and of their hosts times paths, in one job or Compose project. With more, none is served. */
const maxTraefikRoutes = 500;

/** A Traefik router with what the ingress makes of it. */
export interface TraefikRouter<Source> {
  readonly source: Source;
  readonly name: string;
  /** The options of its backend, such as `loadbalancer.server.port`. */
  readonly backend: TraefikLabels;
  /** The host names in its rule. */
  readonly hosts: readonly string[];
  readonly priority: number;
  readonly scheme: RouterDraft<Source>['scheme'];
  /** One list of `ingress.*` tags for each path or TCP port. With a problem, these routes must deny all requests. */
  readonly routes: readonly (readonly string[])[];
  /** What it has that the ingress leaves out. */
  readonly notes: readonly string[];
  /** Why it is not served. */
  readonly problem: string | undefined;
}

interface Claim<Source> {
  readonly router: RouterDraft<Source>;
  readonly host: string;
  readonly path: string;
  /** Whether the router serves only HTTP. */
  readonly isPlain: boolean;
}

/** Returns what each router covers, or undefined if that is too much. A rule without a host covers those of the others. */
function claimsOf<Source>(routers: readonly RouterDraft<Source>[]): Claim<Source>[] | undefined {
  const all = [...new Set(routers.flatMap(({ hosts, matches }) => (matches.length > 0 ? hosts : [])))];
  const counts = routers.flatMap(({ matches }) =>
    matches.map(({ host }) => (host === undefined ? all.length : 1)),
  );
  if (counts.reduce((sum, count) => sum + count, 0) > maxTraefikRoutes) return undefined;
  const secure = routers.flatMap(({ scheme, matches }) => (scheme === 'https' ? matches : []));
  return routers.flatMap((router) => {
    const isGuarded = router.problem !== undefined || router.chain.some(isGuardMiddleware);
    return router.matches.flatMap(({ host: own, path = '/' }) =>
      (own === undefined ? all : [own]).map((host) => {
        // Beside a router with TLS, one without is for HTTP. But a guard for another path may be meant for both.
        const isBesideTls = secure.some(
          (other) => other.host === host && (!isGuarded || (other.path ?? '/') === path),
        );
        return {
          router,
          host,
          path,
          isPlain: router.scheme === 'http' || (router.scheme === 'either' && isBesideTls),
        };
      }),
    );
  });
}

/** Whether a claim for HTTP gives way to one for HTTPS, to which the ingress redirects by itself. */
const yieldsToTls = <Source>(claim: Claim<Source>, other: Claim<Source>): boolean =>
  claim.isPlain &&
  !other.isPlain &&
  (other.path === claim.path ||
    (other.router.source === claim.router.source && other.router.problem === undefined));

const tagsOf = <Source>({ router: { chain, tags }, isPlain }: Claim<Source>): string[] => [
  ...(isPlain ? ['ingress.tls=off'] : []),
  ...tags,
  ...middlewareTags(
    chain.filter(
      ({ Kind, Options }) => isPlain || Kind !== 'redirectscheme' || Options?.['scheme'] !== 'https',
    ),
  ),
];

/** Whether two routers for the same requests can share them, as the groups of a blue-green deployment do. */
function canShare<Source>(a: Claim<Source>, b: Claim<Source>): boolean {
  const one = a.router;
  const other = b.router;
  return (
    (one.name === other.name ||
      (one.source === other.source && `${[...one.backend]}` === `${[...other.backend]}`)) &&
    one.problem === other.problem &&
    tagsOf(a).join('\n') === tagsOf(b).join('\n')
  );
}

/** The ingress gives a request to the longest path, so a router loses the paths that Traefik's priorities give to another. */
function settle<Source>(
  router: RouterDraft<Source>,
  all: readonly Claim<Source>[],
  onOutranked: (winner: RouterDraft<Source>, note: string) => void = () => {},
): TraefikRouter<Source> {
  let { problem } = router;
  const own = all.filter((claim) => claim.router === router);
  const kept = own.filter((claim) => {
    const { host, path, isPlain } = claim;
    const wider = all.filter(
      (other) => other.router !== router && other.host === host && ingressPathIncludes(other.path, path),
    );
    if (wider.some((other) => yieldsToTls(claim, other))) return false;
    const rivals = wider.filter((other) => other.isPlain === isPlain);
    const winner = rivals.find((other) => other.router.priority > router.priority)?.router;
    if (winner)
      onOutranked(winner, `the router ${winner.name} has priority over ${router.name} for ${host}${path}`);
    const equal = rivals.find(
      (other) => other.router.priority === router.priority && other.path === path && !canShare(claim, other),
    );
    if (equal && !winner)
      problem ??= `the router ${equal.router.name} covers ${host}${path} with the same priority`;
    return !winner;
  });
  const groups = Map.groupBy(kept, ({ host, path, isPlain }) =>
    problem === undefined && !host.startsWith('tcp:') ? `${path} ${isPlain}` : `${host}${path}`,
  );
  const routes = [...groups.values()].flatMap((claims) =>
    claims
      .slice(0, 1)
      .map((first) => [
        ...new Set(
          claims.map(
            ({ host }) => `ingress.${host.startsWith('tcp:') ? host.replace(':', '=') : `host=${host}`}`,
          ),
        ),
        ...(first.path === '/' ? [] : [`ingress.path=${first.path}`]),
        ...(problem === undefined ? tagsOf(first) : first.isPlain ? ['ingress.tls=off'] : []),
      ]),
  );
  const { source, name, backend, hosts, priority, scheme } = router;
  const isReplaced = own.length > 0 && kept.length === 0 && hosts.length > 0;
  return {
    source,
    name,
    backend,
    hosts,
    priority,
    scheme,
    routes,
    notes: router.notes,
    problem: isReplaced ? undefined : problem,
  };
}

/** Translates the Traefik routers of services that share their middlewares and may share host names. */
export function translateTraefikLabels<Source extends TraefikSource>(
  sources: readonly Source[],
  context: TraefikContext = {},
): TraefikRouter<Source>[] {
  const tooMany = (): TraefikRouter<Source>[] => {
    const problem = `there are more than ${maxTraefikRoutes} routers, or hosts times paths`;
    return sources.map((source) => settle(unservedRouter(source, source.name, problem), []));
  };
  const countOf = ({ labels }: Source): number =>
    Math.max(1, objectsOfLabels(labels, 'http.routers.').size + objectsOfLabels(labels, 'tcp.routers.').size);
  if (sources.reduce((sum, source) => sum + countOf(source), 0) > maxTraefikRoutes) return tooMany();
  const shared = middlewareDefinitions(sources.map(({ labels }) => labels));
  const routers = sources.flatMap((source) => {
    const own = middlewareDefinitions([source.labels]);
    const findMiddleware = (name: string) => own.get(name) ?? shared.get(name);
    const unknown = unknownTraefikLabels(source.labels).map((key) => `the label traefik.${key} is left out`);
    return readRouters({ ...context, source, findMiddleware }).map((router, at) =>
      at === 0 ? { ...router, notes: [...router.notes, ...unknown] } : router,
    );
  });
  const claims = claimsOf(routers);
  if (!claims) return tooMany();

  // The note belongs to the winner, since it applies only while that runs.
  const wins = new Map(routers.map((router) => [router, new Set(router.notes)]));
  const settled = routers.map(
    (router) => [router, settle(router, claims, (winner, note) => wins.get(winner)?.add(note))] as const,
  );
  return settled.map(([router, each]) => ({ ...each, notes: [...(wins.get(router) ?? [])] }));
}
