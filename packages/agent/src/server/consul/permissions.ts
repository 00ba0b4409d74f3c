// SPDX-License-Identifier: MPL-2.0
// Authorizes catalog RPCs with Consul's ACLs, and filters their results.

import type { Authorizer } from '#consul';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import type { CatalogContext } from './context.ts';

/** Resolves a catalog RPC's token to its authorizer. @throws AppError `denied` for an unknown token */
export function authorizerOf(
  { catalogTokenResolver }: Pick<CatalogContext, 'catalogTokenResolver'>,
  args: { readonly AuthToken: string },
): Authorizer {
  return catalogTokenResolver.authorizer(args.AuthToken);
}

/**
 * Makes a blocking query respond with the permissions that its token has when the wait ends. If they changed meanwhile, the
 * result is discarded and read again; a deleted or expired token is denied.
 */
export function reauthorized(
  context: Pick<CatalogContext, 'catalogTokenResolver'>,
  { method, handler }: Endpoint,
): Endpoint {
  return endpoint(method, async (args, rpc) => {
    const query = args as { readonly AuthToken: string; readonly MinQueryIndex?: number };
    if (!query.MinQueryIndex) return (await handler(args, rpc)) as never;
    const before = authorizerOf(context, query);
    const reply = await handler(args, rpc);
    if (authorizerOf(context, query) === before) return reply as never;
    return (await handler({ ...query, MinQueryIndex: 0 } as never, rpc)) as never;
  });
}

/** Filters a list to the items that the caller may see. Returns the same array if that is all of them. */
export function visible<T>(items: readonly T[], maySee: (item: T) => boolean): readonly T[] {
  return items.every(maySee) ? items : items.filter(maySee);
}

/** Filtered lists by authorizer and source list. Both are immutable, so entries never go stale. */
const seen = new WeakMap<Authorizer, WeakMap<object, readonly unknown[]>>();

/** Filters a shared list like `visible`, but caches the result per authorizer, so that its encoding can be cached too. */
export function visibleCached<T>(
  authorizer: Authorizer,
  items: readonly T[],
  maySee: (item: T) => boolean,
): readonly T[] {
  let lists = seen.get(authorizer);
  if (!lists) {
    lists = new WeakMap();
    seen.set(authorizer, lists);
  }
  let found = lists.get(items) as readonly T[] | undefined;
  if (!found) {
    found = visible(items, maySee);
    lists.set(items, found);
  }
  return found;
}
