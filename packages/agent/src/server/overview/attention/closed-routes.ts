// SPDX-License-Identifier: MPL-2.0
// Attention issues for ingress routes that are closed, or whose requests fail in the proxy.

import type { IngressRoute } from '@serai/api';
import { shellQuote } from '#base';
import type { StateReader } from '#state';
import type { RouteHealth } from '../../ingress/route-health.ts';
import { routeGraceMs } from '../status/requests.ts';
import { isMain, jobView, type Service, servicesOf } from '../status/service.ts';
import type { Issue } from './issue.ts';
import { ofKind } from './kinds.ts';
import { requestTexts } from './services.ts';

/** Names a route, and counts the `more` that share its problem. */
export function routesText({ Host, Path }: IngressRoute, more: number): string {
  const rest = more > 0 ? ` and ${more} more ${more > 1 ? 'routes' : 'route'}` : '';
  return `${Host}${Path === '/' ? '' : Path}${rest}`;
}

/** Returns the service behind a route, if the route has an instance. */
function serviceBehind(
  state: StateReader,
  { Namespace, JobID, Backends }: IngressRoute,
): Service | undefined {
  const job = state.job(Namespace, JobID);
  const alloc = state.alloc(Backends?.[0]?.AllocID ?? '');
  if (!job || !alloc) return undefined;
  return servicesOf(jobView(state, job)).find((each) => each.group.Name === alloc.TaskGroup && isMain(each));
}

/** Returns one issue for each service or operator's router whose routes fail. A job's closed routes share one. */
export function closedRouteIssues(state: StateReader, routes: readonly RouteHealth[]): readonly Issue[] {
  const failing = routes.flatMap(({ route, failure }) =>
    failure && (route.JobID === '' || state.job(route.Namespace, route.JobID)?.Stop === false)
      ? [{ route, failure, service: route.Closed ? undefined : serviceBehind(state, route) }]
      : [],
  );
  const groups = Map.groupBy(failing, ({ route, service }) =>
    JSON.stringify([
      route.Namespace,
      route.JobID || route.Service,
      service?.name,
      route.Closed !== undefined,
    ]),
  );
  return [...groups.values()].flatMap((all): Issue[] => {
    // Routes are in the order of their tags, so the first that doesn't redirect has the main host.
    const main = all.find(({ route }) => route.RedirectTo === '') ?? all[0];
    if (!main) return [];
    const { Host, Namespace: namespace, JobID, Service, Closed, Failing } = main.route;
    const { why, isOutage, isOfInstances } = main.failure;
    const { service } = main;
    const address = routesText(main.route, all.length - 1);
    const sinceMs = Math.min(...all.map(({ failure }) => failure.sinceMs));
    return [
      {
        ...(JobID === ''
          ? ({ object: 'ingress', id: Service, name: Service } as const)
          : ({ object: 'job', namespace, id: JobID, name: JobID } as const)),
        ...ofKind(Closed ? 'ingress-route-closed' : 'ingress-route-unreachable'),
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
        service: service?.name,
        // Services that accept no connections share one alert, since their machine may be lost.
        ...(Failing && service && { group: service.group.Name }),
        ...(isOfInstances && service && requestTexts(service)),
        sinceMs,
        fromMs: isOutage ? sinceMs + routeGraceMs : 0,
      },
    ];
  });
}
