// SPDX-License-Identifier: MPL-2.0
// Who calls, in Consul's terms.

import type { Authorizer } from '#consul';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import type { CatalogContext } from './context.ts';

/** Of the token that a request carries. @throws AppError `denied` for one that nobody has */
export function rightsOf(
  { catalogAuthority }: Pick<CatalogContext, 'catalogAuthority'>,
  args: { readonly AuthToken: string },
): Authorizer {
  return catalogAuthority.rights(args.AuthToken);
}

/**
 * Makes a blocking query respond with the permissions that its token has when the wait ends. If they changed meanwhile, the
 * result is discarded and read again; a deleted or expired token is denied.
 */
export function reauthorized(
  context: Pick<CatalogContext, 'catalogAuthority'>,
  { method, handler }: Endpoint,
): Endpoint {
  return endpoint(method, async (args, rpc) => {
    const query = args as { readonly AuthToken: string; readonly MinQueryIndex?: number };
    if (!query.MinQueryIndex) return (await handler(args, rpc)) as never;
    const before = rightsOf(context, query);
    const reply = await handler(args, rpc);
    if (rightsOf(context, query) === before) return reply as never;
    return (await handler({ ...query, MinQueryIndex: 0 } as never, rpc)) as never;
  });
}

/** What the caller may see; the same array when that is all. */
export function visible<T>(items: readonly T[], maySee: (item: T) => boolean): readonly T[] {
  return items.every(maySee) ? items : items.filter(maySee);
}

/** By who looks, and at what. Neither ever changes: other rights are another object, as are other rows. */
const seen = new WeakMap<Authorizer, WeakMap<object, readonly unknown[]>>();

/** The same for a list that many readers get: who asks again gets the array of before, whose text is known. */
export function visibleAgain<T>(
  rights: Authorizer,
  items: readonly T[],
  maySee: (item: T) => boolean,
): readonly T[] {
  let lists = seen.get(rights);
  if (!lists) {
    lists = new WeakMap();
    seen.set(rights, lists);
  }
  let found = lists.get(items) as readonly T[] | undefined;
  if (!found) {
    found = visible(items, maySee);
    lists.set(items, found);
  }
  return found;
}
