// SPDX-License-Identifier: MPL-2.0
// Attention issues for ingress routes that are closed, or whose requests fail in the proxy.

import type { IngressRoute } from '@serai/api';
import { shellQuote } from '#base';
import type { StateReader } from '#state';
import type { RouteHealth } from '../../ingress/route-health.ts';
import type { Issue } from './issue.ts';

/** How long a route's server may be down before it is reported, in milliseconds. A quick restart takes less. */
const routeGraceMs = 10_000;

/** Names a route, and counts the `more` that share its problem. */
export function routesText({ Host, Path }: IngressRoute, more: number): string {
  const rest = more > 0 ? ` and ${more} more ${more > 1 ? 'routes' : 'route'}` : '';
  return `${Host}${Path === '/' ? '' : Path}${rest}`;
}

/** Returns problems for the attention list: one for each running job or operator's router whose routes fail. */
export function closedRouteIssues(state: StateReader, routes: readonly RouteHealth[]): readonly Issue[] {
  const failing = routes.flatMap(({ route, failure }) =>
    failure && (route.JobID === '' || state.job(route.Namespace, route.JobID)?.Stop === false)
      ? [{ route, failure }]
      : [],
  );
  const groups = Map.groupBy(
    failing,
    ({ route }) => `${route.Namespace} ${route.JobID || route.Service} ${route.Closed !== undefined}`,
  );
  return [...groups.values()].flatMap((all): Issue[] => {
    // Routes are in the order of their tags, so the first that doesn't redirect has the main host.
    const main = all.find(({ route }) => route.RedirectTo === '') ?? all[0];
    if (!main) return [];
    const { Host, Namespace: namespace, JobID, Service, Closed, Failing } = main.route;
    const { why, isOutage } = main.failure;
    const address = routesText(main.route, all.length - 1);
    const sinceMs = Math.min(...all.map(({ failure }) => failure.sinceMs));
    return [
      {
        ...(JobID === ''
          ? ({ object: 'ingress', id: Service, name: Service } as const)
          : ({ object: 'job', namespace, id: JobID, name: JobID } as const)),
        kind: Closed ? 'ingress-route-closed' : 'ingress-route-unreachable',
        severity: 'high',
        what: Closed
          ? `The ingress denies all requests for ${address}`
          : Failing
            ? `Requests for ${address} keep failing in the ingress`
            : `The ingress can't reach the backends of ${address}`,
        why,
        next: isOutage
          ? 'check that the server is running, and its address, protocol and certificate'
          : "define what the route's tags refer to, or change the tags",
        command: `serai ingress status -namespace=${shellQuote(namespace || '*')} ${shellQuote(Host)}`,
        sinceMs,
        fromMs: isOutage ? sinceMs + routeGraceMs : 0,
      },
    ];
  });
}
