// SPDX-License-Identifier: MPL-2.0
// Applies the priorities of Traefik routers to the other routes of a namespace. The ingress gives a request to the longest
// path, so a route whose requests Traefik would give to another router is not served. Pure.

import type { IngressSettings, Job } from '@serai/api';
import { type DeclaredIngressRoute, ingressRouteKey, regularIngressRoutes } from '../job-routes.ts';
import { isGuardedIngressPolicy } from '../middlewares.ts';
import { impliedRoutePriority, ingressPathIncludes } from '../paths.ts';

const siteOf = ({ Namespace, Host }: DeclaredIngressRoute): string => `${Namespace} ${Host}`;

/**
 * Whether priorities decide between a router's route and another route. Routers of one job are settled already, and those
 * for HTTP and for HTTPS don't compete. `ingress.*` tags give way only to a guard.
 */
function competes(router: DeclaredIngressRoute, own: DeclaredIngressRoute, isSettled: boolean): boolean {
  if (own.priority === undefined)
    return isGuardedIngressPolicy(router.Policy) && !own.Host.startsWith('tcp:');
  return (
    (router.JobID !== own.JobID || !isSettled) && (router.Policy.TLS === 'off') === (own.Policy.TLS === 'off')
  );
}

/** Returns a function that says why a route is not served, if a Traefik router of one of these jobs has priority. */
export function traefikPriorityCheck(
  jobs: readonly Job[],
  settings: IngressSettings,
  routesOnNodes: (job: Job) => readonly DeclaredIngressRoute[] = () => [],
): (route: DeclaredIngressRoute) => string | undefined {
  const onNodes = new Map(jobs.map((job) => [job, routesOnNodes(job)]));
  // A job's routers were settled before these had their hosts.
  const unsettled = new Set(
    [...onNodes.values()].flat().filter(({ Policy }) => isGuardedIngressPolicy(Policy)),
  );
  const rivals = [...onNodes].flatMap(([job, resolved]) =>
    [...regularIngressRoutes(job, settings).values(), ...resolved].flatMap((route) =>
      // Stopping a job must not open the paths below its guard.
      route.priority === undefined || (job.Stop && !isGuardedIngressPolicy(route.Policy))
        ? []
        : [{ route, priority: route.priority, isStopped: job.Stop }],
    ),
  );
  const sites = Map.groupBy(rivals, ({ route }) => siteOf(route));
  return (own) => {
    const ownPriority = own.priority ?? impliedRoutePriority(own);
    const winner = sites
      .get(siteOf(own))
      ?.find(
        ({ route, priority, isStopped }) =>
          priority > ownPriority &&
          !(isStopped && route.Path === own.Path) &&
          ingressPathIncludes(route.Path, own.Path) &&
          competes(route, own, !unsettled.has(route)),
      );
    if (!winner) return undefined;
    const change =
      own.priority === undefined ? "lower that router's priority" : 'give this router a higher one';
    const fix = `${change}${winner.isStopped ? ', or purge that stopped job' : ''}`;
    return `the Traefik router of job "${winner.route.JobID}" for ${ingressRouteKey(winner.route)} has priority (${winner.priority} over ${ownPriority}): ${fix}`;
  };
}
