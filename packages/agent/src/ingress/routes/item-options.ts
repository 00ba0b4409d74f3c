// SPDX-License-Identifier: MPL-2.0
// Fills in the options of middlewares that refer to items of their job's variable. Pure.

import type { IngressMiddleware, IngressPolicy } from '@serai/api';
import { isSecretMiddlewareOption, projectVariablePath, routeItemKey, unversionedKey } from '#model';
import { closingMiddleware, closingReason, readMiddleware } from './middlewares.ts';

const secretOptionsOf = ({ Kind, Options }: IngressMiddleware): [string, string][] =>
  Object.entries(Options ?? {}).filter(([option]) => isSecretMiddlewareOption(`.${Kind}.${option}`));

const readsItems = (middleware: IngressMiddleware): boolean =>
  secretOptionsOf(middleware).some(([, value]) => routeItemKey(value));

/** Whether a route has a middleware that refers to an item. */
export const hasItemOptions = ({ Middlewares }: IngressPolicy): boolean =>
  Middlewares?.some(readsItems) === true;

/** Records whose items a route's middlewares read, since another job's route may borrow them. No tag can set that option. */
export const withItemOwner = (policy: IngressPolicy, job: string): IngressPolicy => ({
  ...policy,
  Middlewares: (policy.Middlewares ?? []).map((each) =>
    readsItems(each) ? { ...each, Options: { ...each.Options, job } } : each,
  ),
});

/** Whether a value keeps a route open as its option `<middleware>.<kind>.<option>`. */
export function isValidSecretOption(key: string, value = ''): boolean {
  const options = new Map([[key.slice(key.indexOf('.') + 1), value.trim()]]);
  return !closingReason(readMiddleware({ name: 'checked', options }).chain);
}

/** Returns a middleware with the values of its items, or one that closes the route if a value is missing or invalid. */
export function withItemValues(
  middleware: IngressMiddleware,
  itemsOf: (job: string) => ReadonlyMap<string, string>,
): IngressMiddleware {
  const { job, ...Options }: Record<string, string> = middleware.Options ?? {};
  if (job === undefined) return middleware;

  const { Kind, Name: name } = middleware;
  for (const [option, reference] of secretOptionsOf(middleware)) {
    const key = routeItemKey(reference);
    if (key === undefined) continue;

    const value = itemsOf(job).get(key)?.trim();
    if (value === undefined || !isValidSecretOption(`.${Kind}.${option}`, value))
      return closingMiddleware(
        `the item ${unversionedKey(key)} of the variable ${projectVariablePath(job)} is missing, or invalid for the middleware ${name}: set it with "serai var patch -out=none"`,
      );
    Options[option] = value;
  }
  return { ...middleware, Options };
}

/** Whether two routes have the same options. Values in items are unknown here, and were compared before they got there. */
export function isSamePolicy(a: IngressPolicy, b: IngressPolicy): boolean {
  const ignoresSecrets = hasItemOptions(a) || hasItemOptions(b);
  const compared = (middleware: IngressMiddleware): IngressMiddleware => {
    const ignored = ignoresSecrets ? secretOptionsOf(middleware).map(([option]) => [option, '']) : [];
    return { ...middleware, Options: { ...middleware.Options, ...Object.fromEntries(ignored) } };
  };
  const textOf = (policy: IngressPolicy): string =>
    JSON.stringify({ ...policy, Middlewares: policy.Middlewares?.map(compared) });
  return textOf(a) === textOf(b);
}
