// SPDX-License-Identifier: MPL-2.0
// What all ACL.* methods share: without ACLs they refuse.

import type { RpcMethod } from '@serai/api';
import { AppError } from '#base';
import { formatErrors } from '#model';
import type { CoreContext } from '../core/context.ts';
import { type Endpoint, endpoint, type Handler } from '../core/endpoint.ts';

/** Policies, tokens, roles and the like in one request. */
export const maxAclObjectsAtOnce = 100;

export function aclEndpoint<M extends RpcMethod>(
  context: CoreContext,
  method: M,
  handler: Handler<M>,
): Endpoint {
  return endpoint(method, (args, rpc) => {
    if (!context.options.acl.enabled) throw new AppError('invalid', 'ACL support disabled');
    return handler(args, rpc);
  });
}

/** The items, which must be at least one and not too many. */
export function someOf<T>(items: readonly T[] | null, what: string): readonly T[] {
  if (!items || items.length === 0) throw new AppError('invalid', `must specify as least one ${what}`);
  if (items.length <= maxAclObjectsAtOnce) return items;
  throw new AppError(
    'limit',
    `${items.length} ACL objects at once, at most ${maxAclObjectsAtOnce} are taken`,
  );
}

/** @throws AppError `invalid` with Nomad's words before what is wrong */
export function refuseIfWrong(what: string, at: number, errors: readonly string[]): void {
  if (errors.length === 0) return;
  throw new AppError('invalid', `${what} ${at} invalid: ${formatErrors(errors)}`);
}
