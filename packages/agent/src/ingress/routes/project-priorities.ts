// SPDX-License-Identifier: MPL-2.0
// Decides which of a Compose project's routes get the requests that several cover. As in Traefik, the highest priority
// among the running services wins. Pure.

import { contenderKey, type DeclaredIngressRoute, priorityInProject } from './job-routes.ts';
import { isGuardedIngressPolicy } from './middlewares.ts';
import { ingressPathIncludes } from './paths.ts';

/** A route of a Compose service, or of one of its instances. */
export interface RouteContender {
  readonly route: DeclaredIngressRoute;
  /** Whether it has an instance that can get requests. */
  readonly isServing: boolean;
  /** Whether its service is meant to have no instance. */
  readonly isStopped: boolean;
}

const siteOf = ({ Namespace, JobID, Host }: DeclaredIngressRoute): string => `${Namespace} ${JobID} ${Host}`;
const isPlain = ({ Policy }: DeclaredIngressRoute): boolean => Policy.TLS === 'off';
const isGuarded = ({ Policy }: DeclaredIngressRoute): boolean => isGuardedIngressPolicy(Policy);

/** Whether a route keeps its requests from those of lower priority. A guarded one does so even while its service is down. */
const isActive = ({ route, isServing, isStopped }: RouteContender): boolean =>
  isServing || (isGuarded(route) && !isStopped);

/** Whether a route only redirects to one for HTTPS. It must not serve in that one's place. */
const redirectsTo = (route: DeclaredIngressRoute, site: readonly RouteContender[]): boolean =>
  isPlain(route) &&
  route.Policy.Middlewares?.some(({ Kind }) => Kind === 'redirectscheme') === true &&
  site.some((other) => !isPlain(other.route) && other.route.Path === route.Path);

/** Orders the routes for one host and path, best first. The ingress redirects from HTTP to HTTPS by itself. */
const byStanding = (a: RouteContender, b: RouteContender): number =>
  Number(isActive(b)) - Number(isActive(a)) ||
  Number(isPlain(a.route)) - Number(isPlain(b.route)) ||
  Number(a.isStopped) - Number(b.isStopped) ||
  priorityInProject(b.route) - priorityInProject(a.route);

/** Returns a function that says whether other routes of its project get all requests of a route. */
export function outrankedInProject(
  contenders: readonly RouteContender[],
): (route: DeclaredIngressRoute) => boolean {
  const best = new Map<string, RouteContender>();
  for (const each of contenders.toSorted(byStanding)) {
    const key = `${siteOf(each.route)} ${contenderKey(each.route)}`;
    if (!best.has(key)) best.set(key, each);
  }
  const sites = Map.groupBy(best.values(), ({ route }) => siteOf(route));

  return (own) => {
    const site = sites.get(siteOf(own)) ?? [];
    if (redirectsTo(own, site)) return true;
    const covering = site.filter(
      ({ route }) => ingressPathIncludes(route.Path, own.Path) && !redirectsTo(route, site),
    );
    const active = covering.filter(isActive).map(({ route }) => route);
    const outranks = (route: DeclaredIngressRoute): boolean =>
      isPlain(route) === isPlain(own) && priorityInProject(route) > priorityInProject(own);
    if (active.some(outranks)) return true;

    // Without a priority label, a route that is down responds with 503. So does a guarded one above an open one.
    const givesWay = (route: DeclaredIngressRoute): boolean =>
      route.rank?.isSet === true && active.length > 0 && (!isGuarded(route) || active.every(isGuarded));
    const winner = covering.find(
      (each) => each.route.Path === own.Path && (isActive(each) || !givesWay(each.route)),
    );
    return winner ? contenderKey(winner.route) !== contenderKey(own) : givesWay(own);
  };
}
