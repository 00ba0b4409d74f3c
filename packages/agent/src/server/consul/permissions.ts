// SPDX-License-Identifier: MPL-2.0
// Authorizes catalog RPCs with Consul's ACLs, and filters their results.

import type { CatalogTask, QueryMeta, QueryOptions } from '@serai/api';
import { AppError } from '#base';
import { type Authorizer, denyAll } from '#consul';
import type { RpcContext } from '#rpc';
import type { StateReader, StateSnapshot, WatchSet } from '#state';
import type { Caller } from '../authz/caller.ts';
import type { AccessGuard } from '../authz/guard.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import type { CatalogContext } from './context.ts';
import { TaskAccess, taskPolicyName, type VerifiedTask } from './task-access.ts';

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
 * Wraps a Consul-compatible RPC endpoint so that a blocking query responds with the permissions that its token has when
 * the wait ends. If they changed meanwhile, the result is discarded and read again; a deleted or expired token is
 * denied.
 */
export function reauthorized(
  context: Pick<CatalogContext, 'catalogTokenResolver'>,
  { method, handler }: Endpoint,
): Endpoint {
  return endpoint(method, async (args, rpc) => {
    const request = args as Partial<CatalogRead> & { readonly AuthToken: string };
    // A task's permissions are resolved each time its query runs.
    if (!request.MinQueryIndex || request.Task) return (await handler(args, rpc)) as never;
    const before = authorizerOf(context, request);
    const reply = await handler(args, rpc);
    if (authorizerOf(context, request) === before) return reply as never;
    return (await handler({ ...request, MinQueryIndex: 0 } as never, rpc)) as never;
  });
}

type CatalogRead = QueryOptions & { readonly Task?: CatalogTask | undefined };

/**
 * Runs a read of the Consul-compatible catalog as a blocking query, with the permissions of its ACL token or, if it is
 * made for a task, of that task.
 */
export async function catalogQuery<T extends object>(
  context: CatalogContext,
  call: { readonly args: CatalogRead; readonly rpc: RpcContext & { readonly guard: AccessGuard } },
  run: (
    snapshot: StateSnapshot,
    watch: WatchSet,
    access: Authorizer | TaskAccess,
  ) => { index: number; value: T },
): Promise<T & QueryMeta & { readonly TaskScoped?: boolean }> {
  const { args, rpc } = call;
  const { Task: request } = args;
  if (!request) {
    const authorizer = authorizerOf(context, args);
    return await query(context, call, (snapshot, watch) => run(snapshot, watch, authorizer));
  }
  const hasIdentity = context.authorizer.enabled && request.Identity !== '';
  if (hasIdentity) rpc.guard.authenticate();
  const reply = await query(context, call, (snapshot, watch) => {
    const task = hasIdentity ? verifiedTask(context, snapshot, rpc.guard.caller) : undefined;
    const agent = task ? optionalAuthorizer(context, args) : authorizerOf(context, args);
    const found = run(snapshot, watch, new TaskAccess(snapshot, { request, task, agent }));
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
  return { ...reply, TaskScoped: true };
}

function verifiedTask(context: CatalogContext, state: StateReader, caller: Caller): VerifiedTask {
  const { namespace, jobId, acl } = caller;
  if (namespace === undefined || jobId === undefined)
    throw new AppError('denied', 'Permission denied: the token is not a workload identity');
  const policy = context.catalogTokenResolver.policyAuthorizer(state, taskPolicyName(namespace));
  return { namespace, jobId, acl, policy };
}

/** A default token that was deleted or has expired grants nothing, and takes nothing from the task's own permissions. */
function optionalAuthorizer(context: CatalogContext, args: CatalogRead): Authorizer {
  try {
    return authorizerOf(context, args);
  } catch (error) {
    if (AppError.from(error).code !== 'denied') throw error;
    return denyAll;
  }
}

/**
 * Filters the results of a Consul-compatible read to the items that the caller may see. Returns the same array if that
 * is all of them.
 */
export function visible<T>(items: readonly T[], maySee: (item: T) => boolean): readonly T[] {
  return items.every(maySee) ? items : items.filter(maySee);
}

/** Filtered lists by authorizer and source list. Both are immutable, so entries never go stale. */
const seen = new WeakMap<Authorizer, WeakMap<object, readonly unknown[]>>();

/**
 * Filters a shared list of Consul catalog results to the items that the caller may see. The result is cached per
 * authorizer, so that its encoding can be cached too.
 */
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
