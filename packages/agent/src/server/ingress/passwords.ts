// SPDX-License-Identifier: MPL-2.0
// Reads the users and request headers of the ingress's middlewares from variables.

import type { IngressRoute } from '@serai/api';
import {
  closingReason,
  hasItemOptions,
  maxNamespaceMiddlewareBytes,
  middlewareNamespace,
  middlewareSizeReason,
  noUsersReason,
  withItemValues,
} from '#ingress';
import { projectVariablePath } from '#model';
import { type StateReader, variableKey } from '#state';
import { storedItems, variableUsers } from '../keyring/variable-users.ts';
import type { IngressContext } from './context.ts';

/** Returns a function that completes a route with its secrets, which only ingress nodes may get. */
export function withRouteSecrets(
  context: Pick<IngressContext, 'keyring'>,
  state: StateReader,
): (route: IngressRoute) => IngressRoute {
  const withItems = withProjectItems(context, state);
  const withUsers = withVariableUsers(context, state);
  return (route) => withUsers(withItems(route));
}

/** Returns a function that fills in the items that a route's middlewares refer to, and closes it if that fails. */
function withProjectItems(
  { keyring }: Pick<IngressContext, 'keyring'>,
  state: StateReader,
): (route: IngressRoute) => IngressRoute {
  const known = new Map<string, ReadonlyMap<string, string>>();
  const spent = new Map<string, number>();
  return (route) => {
    const { Namespace, Policy } = route;
    if (route.Closed || route.Problem !== '' || !hasItemOptions(Policy)) return route;
    const spentBytes = spent.get(Namespace) ?? 0;
    if (spentBytes > maxNamespaceMiddlewareBytes) return { ...route, Closed: middlewareSizeReason };

    const itemsOf = (job: string): ReadonlyMap<string, string> => {
      const key = variableKey(Namespace, projectVariablePath(job));
      const items = known.get(key) ?? storedItems(keyring, state, key);
      known.set(key, items);
      return items;
    };
    const Middlewares = (Policy.Middlewares ?? []).map((each) => withItemValues(each, itemsOf));
    const bytes = spentBytes + JSON.stringify(Middlewares.map(({ Options }) => Options)).length;
    spent.set(Namespace, bytes);

    const Closed = bytes > maxNamespaceMiddlewareBytes ? middlewareSizeReason : closingReason(Middlewares);
    return Closed ? { ...route, Closed } : { ...route, Policy: { ...Policy, Middlewares } };
  };
}

/** Returns a function that adds the users in variables to a route's middlewares, and closes it if one has none. */
function withVariableUsers(
  { keyring }: Pick<IngressContext, 'keyring'>,
  state: StateReader,
): (route: IngressRoute) => IngressRoute {
  const known = new Map<string, readonly string[]>();
  return (route) => {
    if (!route.Policy.Middlewares || route.Closed) return route;
    const empty: string[] = [];
    const Middlewares = route.Policy.Middlewares.map((middleware) => {
      const { usersvariable: path, users: own } = middleware.Options ?? {};
      if (path === undefined) return middleware;
      const key = variableKey(middlewareNamespace(middleware, route.Namespace), path);
      const users = known.get(key) ?? variableUsers(keyring, state, key);
      known.set(key, users);
      if (users.length === 0) empty.push(path);
      return { ...middleware, Options: { ...middleware.Options, users: [own ?? [], users].flat().join() } };
    });
    const Closed = noUsersReason(empty[0] ?? '');
    return { ...route, Policy: { ...route.Policy, Middlewares }, ...(empty.length > 0 && { Closed }) };
  };
}
