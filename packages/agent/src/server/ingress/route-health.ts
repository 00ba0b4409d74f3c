// SPDX-License-Identifier: MPL-2.0
// What becomes of the requests of each ingress route, from the cluster state and from what the proxies report. The
// ingress status and the attention list both show this.

import type { IngressBackend, IngressRoute } from '@serai/api';
import {
  allIngressBackends,
  ingressClosedReason,
  ingressConnectionKey,
  ingressErrorRateKey,
  ingressFailureKey,
  ingressRouteKey,
} from '#ingress';
import type { StateReader } from '#state';
import type { IngressContext } from './context.ts';
import type { IngressNodes } from './nodes.ts';
import { withRouteSecrets } from './passwords.ts';

/** An ingress route in which the backends that a node can't connect to have a problem, and `Closed` has any cause. */
export interface RouteHealth {
  readonly route: IngressRoute;
  /** Set if it is closed, if the nodes can't connect to any of its healthy backends, or if its requests keep failing. */
  readonly failure?: {
    readonly why: string;
    readonly sinceMs: number;
    /** Whether it depends on a server that may be restarting. */
    readonly isOutage: boolean;
    /** Whether the errors come from the route's own instances, and not from the proxy or an authentication server. */
    readonly isOfInstances?: boolean;
  };
}

/** Records which of the routes that have their users are closed, and returns since when, by route key. */
export const noteClosedRoutes = (
  nodes: IngressNodes,
  routes: readonly IngressRoute[],
): ReadonlyMap<string, number> =>
  nodes.noteClosed(
    routes.filter((route) => route.Problem === '' && ingressClosedReason(route)).map(ingressRouteKey),
  );

/** Returns the health of all ingress routes of a cluster state. */
export function ingressRouteHealth(
  context: Pick<IngressContext, 'keyring' | 'ingressNodes'>,
  state: StateReader,
  derived: readonly IngressRoute[],
): RouteHealth[] {
  const routes = derived.map(withRouteSecrets(context, state));
  const closedSinceMs = noteClosedRoutes(context.ingressNodes, routes);
  const unreachable = context.ingressNodes.unreachable();
  const failureOf = (backend: IngressBackend) =>
    unreachable.size > 0 && backend.Problem === ''
      ? unreachable.get(ingressConnectionKey(backend))
      : undefined;
  const observed = (backend: IngressBackend): IngressBackend => {
    const reason = failureOf(backend)?.reason;
    return reason ? { ...backend, Problem: `an ingress node can't connect to it: ${reason}` } : backend;
  };
  return routes.map((planned) => {
    if (planned.Problem !== '') return { route: planned };
    const Middlewares = planned.Policy.Middlewares?.map((each) =>
      each.Backends ? { ...each, Backends: each.Backends.map(observed) } : each,
    );
    const Backends = planned.Backends?.map(observed) ?? null;
    const route = {
      ...planned,
      Backends,
      Policy: { ...planned.Policy, ...(Middlewares && { Middlewares }) },
    };
    const Closed = ingressClosedReason(route);
    const lost = planned.Backends?.map(failureOf).find(Boolean);
    const isCutOff = !Backends?.some(({ Problem }) => Problem === '');
    const why =
      Closed ?? (lost && isCutOff ? `an ingress node can't connect to it: ${lost.reason}` : undefined);
    if (why === undefined) {
      const failing = isCutOff ? undefined : unreachable.get(ingressFailureKey(route));
      if (!failing) return { route };
      const { reason, sinceMs } = failing;
      const isOfInstances = (Backends ?? []).some((each) => unreachable.has(ingressErrorRateKey(each)));
      return {
        route: { ...route, Failing: reason },
        failure: { why: reason, sinceMs, isOutage: true, isOfInstances },
      };
    }
    const onsets = allIngressBackends(planned).flatMap((backend) => failureOf(backend)?.sinceMs ?? []);
    const sinceMs =
      closedSinceMs.get(ingressRouteKey(route)) ?? onsets.reduce((last, each) => Math.max(last, each), 0);
    return {
      route: Closed === undefined ? route : { ...route, Closed },
      failure: { why, sinceMs, isOutage: planned.Closed === undefined },
    };
  });
}
