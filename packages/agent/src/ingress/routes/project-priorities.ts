// SPDX-License-Identifier: MPL-2.0
// Decides which of a Compose project's routes get the requests that several cover. As in Traefik, the highest priority
// among the running services wins. Pure.
//
// Example: `maintenance` has `/` with priority 100, and `web` has `/shop` with priority 10. While `maintenance` serves, it
// gets the requests for `/shop` too. Once it is stopped, `web` gets them.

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
const isHttpOnly = ({ Policy }: DeclaredIngressRoute): boolean => Policy.TLS === 'off';
/** Whether a route admits only some clients, for example by address or password. */
const isGuarded = ({ Policy }: DeclaredIngressRoute): boolean => isGuardedIngressPolicy(Policy);

/** Whether a route keeps its requests from those of lower priority. A guarded one does so even while its service is down. */
const claimsRequests = ({ route, isServing, isStopped }: RouteContender): boolean =>
  isServing || (isGuarded(route) && !isStopped);

/** Whether a route only redirects to one for HTTPS. It must not serve in that one's place. */
const onlyRedirects = (route: DeclaredIngressRoute, site: readonly RouteContender[]): boolean =>
  isHttpOnly(route) &&
  route.Policy.Middlewares?.some(({ Kind }) => Kind === 'redirectscheme') === true &&
  site.some((other) => !isHttpOnly(other.route) && other.route.Path === route.Path);

/** Orders the routes for one host and path, best first. The ingress redirects from HTTP to HTTPS by itself. */
const bestFirst = (a: RouteContender, b: RouteContender): number =>
  Number(claimsRequests(b)) - Number(claimsRequests(a)) ||
  Number(isHttpOnly(a.route)) - Number(isHttpOnly(b.route)) ||
  Number(a.isStopped) - Number(b.isStopped) ||
  priorityInProject(b.route) - priorityInProject(a.route);

/**
 * Whether a route whose service is down leaves its requests to the `claiming` routes, instead of responding with 503. That
 * needs a priority label, and must not let requests for a guarded route reach an open one.
 */
function givesWay(route: DeclaredIngressRoute, claiming: readonly DeclaredIngressRoute[]): boolean {
  const hasPriorityLabel = route.rank?.isSet === true;
  if (!hasPriorityLabel || claiming.length === 0) return false;
  return !isGuarded(route) || claiming.every(isGuarded);
}

/** Whether other routes get all requests of the route `own`. `site` has its project's routes for that host, best first. */
function isOutranked(own: DeclaredIngressRoute, site: readonly RouteContender[]): boolean {
  if (onlyRedirects(own, site)) return true;
  const covering = site.filter(
    ({ route }) => ingressPathIncludes(route.Path, own.Path) && !onlyRedirects(route, site),
  );
  // A route claims requests if it is serving, or if it restricts access and was not stopped on purpose.
  const claiming = covering.filter(claimsRequests).map(({ route }) => route);
  const hasHigherPriority = (route: DeclaredIngressRoute): boolean =>
    isHttpOnly(route) === isHttpOnly(own) && priorityInProject(route) > priorityInProject(own);
  if (claiming.some(hasHigherPriority)) return true;

  const bestForPath = covering.find(
    (each) => each.route.Path === own.Path && (claimsRequests(each) || !givesWay(each.route, claiming)),
  );
  return bestForPath ? contenderKey(bestForPath.route) !== contenderKey(own) : givesWay(own, claiming);
}

/** Returns a function that says whether other routes of its project get all requests of a route. */
export function outrankedInProject(
  contenders: readonly RouteContender[],
): (route: DeclaredIngressRoute) => boolean {
  const best = new Map<string, RouteContender>();
  for (const each of contenders.toSorted(bestFirst)) {
    const key = `${siteOf(each.route)} ${contenderKey(each.route)}`;
    if (!best.has(key)) best.set(key, each);
  }
  const sites = Map.groupBy(best.values(), ({ route }) => siteOf(route));
  return (route) => isOutranked(route, sites.get(siteOf(route)) ?? []);
}
