// SPDX-License-Identifier: MPL-2.0
// The routes that an ingress node receives. A proxy without the capability `middlewares` may outlive an upgrade. It ignores
// unknown fields, and would serve a route without its login. So such routes travel in a list of their own. Pure.

import type { IngressBackend, IngressRoute, IngressView } from '@serai/api';
import { isOperatorName } from './middlewares.ts';
import { ingressPathPrefix, isExactIngressPath } from './paths.ts';

const isExtended = ({ Path, Service, Policy, Backends, Closed }: IngressRoute): boolean =>
  Boolean(Policy.Middlewares?.length || Closed || Backends?.some(({ TLS }) => TLS)) ||
  isExactIngressPath(Path) ||
  isOperatorName(Service);

/** Returns a route that denies everybody in any version of the proxy. */
function standIn({
  Closed: _,
  Policy: { Middlewares: __, ...policy },
  ...route
}: IngressRoute): IngressRoute {
  return {
    ...route,
    Path: isExactIngressPath(route.Path) ? ingressPathPrefix(route.Path) : route.Path,
    Policy: { ...policy, Allow: ['0.0.0.0/32'] },
    Backends: [],
    Problem: 'it needs a newer ingress node',
  };
}

/** Returns the lists of an ingress view for routes that have no problem. */
export function ingressViewRoutes(
  routes: readonly IngressRoute[],
): Pick<IngressView, 'Routes' | 'ExtendedRoutes'> {
  const ExtendedRoutes = routes.filter(isExtended);
  const Routes = [...ExtendedRoutes.map(standIn), ...routes.filter((route) => !isExtended(route))];
  return ExtendedRoutes.length > 0 ? { Routes, ExtendedRoutes } : { Routes };
}

/** Returns the routes that an ingress view has for this version of the proxy. */
export const servedIngressRoutes = ({ Routes, ExtendedRoutes }: IngressView): IngressRoute[] => [
  ...(Routes ?? []).filter(({ Problem }) => Problem === ''),
  ...(ExtendedRoutes ?? []),
];

/** Returns the backends of a route and those of its authentication servers. */
export const allIngressBackends = ({ Backends, Policy }: IngressRoute): IngressBackend[] => [
  ...(Backends ?? []),
  ...(Policy.Middlewares ?? []).flatMap((middleware) => middleware.Backends ?? []),
];

/** Returns a route with only some of its backends and of those of its authentication servers. */
export function filterIngressBackends(
  route: IngressRoute,
  keep: (backend: IngressBackend) => boolean,
): IngressRoute {
  const Middlewares = route.Policy.Middlewares?.map((middleware) =>
    middleware.Backends ? { ...middleware, Backends: middleware.Backends.filter(keep) } : middleware,
  );
  const Policy = Middlewares ? { ...route.Policy, Middlewares } : route.Policy;
  return { ...route, Policy, Backends: (route.Backends ?? []).filter(keep) };
}
