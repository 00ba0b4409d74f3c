// SPDX-License-Identifier: MPL-2.0
// Resolves the principal of a catalog RPC, and keeps its permissions current while the call waits.

import { type CatalogTask, forPreviousRelease, type QueryMeta, type QueryOptions } from '@serai/api';
import { AppError } from '#base';
import type { Authorizer } from '#consul';
import type { RpcContext } from '#rpc';
import type { StateReader, StateSnapshot, WatchSet } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import type { CatalogPermissions } from './acl/token-resolver.ts';
import { CatalogAccess } from './catalog-access.ts';
import type { CatalogContext } from './context.ts';

export { visible } from './catalog-access.ts';

/**
 * Resolves the token of a Consul-compatible RPC to the object that checks its ACL permissions.
 * @throws AppError `denied` for an unknown token
 */
export function authorizerOf(
  { catalogTokenResolver }: Pick<CatalogContext, 'catalogTokenResolver'>,
  args: { readonly AuthToken: string },
): Authorizer {
  return catalogTokenResolver.authorizer(args.AuthToken);
}

/**
 * Wraps a Consul-compatible RPC endpoint so that a blocking query ends when its token is deleted or expires, and responds
 * with the permissions that it has when the wait ends. If they changed meanwhile, the result is read again.
 */
export function reauthorized(
  { catalogTokenResolver }: Pick<CatalogContext, 'catalogTokenResolver'>,
  { method, handler }: Endpoint,
): Endpoint {
  return endpoint(method, async (args, rpc) => {
    const request = args as Partial<CatalogRead> & { readonly AuthToken: string };
    // A task's permissions are resolved each time its query runs.
    if (!request.MinQueryIndex || request.Task) return (await handler(args, rpc)) as never;
    const current = (): CatalogPermissions => catalogTokenResolver.permissions(request.AuthToken);
    const before = current();
    rpc.guard.repeatWhileOpen(current);
    const reply = await handler(args, rpc);
    if (current() === before) return reply as never;
    return (await handler({ ...request, MinQueryIndex: 0 } as never, rpc)) as never;
  });
}

type CatalogRead = QueryOptions & { readonly Task?: CatalogTask | undefined };

/** A read of the Consul-compatible catalog, as its RPC handler receives it. */
export interface CatalogCall {
  readonly args: CatalogRead;
  readonly rpc: RpcContext & { readonly guard: AccessGuard };
}

/**
 * Returns the ACL filter that decides what one read of the Consul-compatible catalog may see, based on the request's
 * token or on the task on whose behalf an agent reads.
 */
export function catalogAccessOf(
  context: CatalogContext,
  state: StateReader,
  { args, rpc }: CatalogCall,
): CatalogAccess {
  const { catalogTokenResolver: resolver, authorizer } = context;
  const { Task: request, AuthToken: token } = args;
  if (!request)
    return new CatalogAccess(state, { permissions: resolver.permissions(token), namespace: args.Namespace });
  const namespace = request.ServiceNamespace;
  if (!authorizer.enabled || request.Identity === '') {
    // The namespace that the client states only narrows what the default token may read.
    const task = { namespace: request.Namespace, agent: undefined };
    return new CatalogAccess(state, { permissions: resolver.permissions(token), namespace, task });
  }
  const principal = rpc.guard.caller;
  if (principal.namespace === undefined)
    throw new AppError('denied', 'Permission denied: the token is not a workload identity');
  const task = { namespace: principal.namespace, agent: optionalPermissions(context, token) };
  return new CatalogAccess(state, { permissions: resolver.ofPrincipal(principal), namespace, task });
}

/** Runs a read of the Consul-compatible catalog as a blocking query, with the access of its principal. */
export async function catalogQuery<T extends object>(
  context: CatalogContext,
  call: CatalogCall,
  run: (snapshot: StateSnapshot, watch: WatchSet, access: CatalogAccess) => { index: number; value: T },
): Promise<T & QueryMeta> {
  const { args, rpc } = call;
  if (!args.Task) {
    const permissions = context.catalogTokenResolver.permissions(args.AuthToken);
    const reader = { permissions, namespace: args.Namespace };
    return await query(context, call, (state, watch) => run(state, watch, new CatalogAccess(state, reader)));
  }
  if (!context.options.catalog)
    throw new AppError(
      'unsupported',
      'the catalog is turned off on the servers: add catalog { enabled = true } to their configuration, or use nomadService and nomadVar',
    );
  if (context.authorizer.enabled && args.Task.Identity !== '') rpc.guard.authenticate();
  const reply = await query(context, call, (snapshot, watch) => {
    const found = run(snapshot, watch, catalogAccessOf(context, snapshot, call));
    // A changed policy can change the result.
    watch.table('catalogGrants', 'aclPolicies');
    return {
      index: Math.max(found.index, snapshot.tableIndex('catalogGrants', 'aclPolicies')),
      get value() {
        return found.value;
      },
    };
  });
  // The allocation may have stopped since the last periodic check.
  if (args.MinQueryIndex > 0) rpc.guard.recheck();
  return { ...reply, ...forPreviousRelease.catalogReply };
}

/** A default token that was deleted or has expired grants nothing, and takes nothing from the task's own permissions. */
function optionalPermissions(context: CatalogContext, token: string): CatalogPermissions | undefined {
  try {
    return context.catalogTokenResolver.permissions(token);
  } catch (error) {
    if (AppError.from(error).code !== 'denied') throw error;
    return undefined;
  }
}
