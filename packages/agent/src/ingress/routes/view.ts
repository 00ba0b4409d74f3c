// SPDX-License-Identifier: MPL-2.0
// The routes that an ingress node receives, and their backends. Pure.

import type { IngressBackend, IngressRoute, IngressView } from '@serai/api';

/** Returns the routes of an ingress view, which the previous release sends and stores in two lists. */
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
