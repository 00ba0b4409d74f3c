// SPDX-License-Identifier: MPL-2.0
// Helpers shared by the ACL.* endpoints.

import type { RpcMethod } from '@serai/api';
import { AppError } from '#base';
import { formatErrors } from '#model';
import type { CoreContext } from '../core/context.ts';
import { type Endpoint, endpoint, type Handler } from '../core/endpoint.ts';

/** Maximum number of ACL objects, such as policies, tokens or roles, in one request. */
const maxAclObjectsPerRequest = 100;

/** Defines a server RPC endpoint that fails with "ACL support disabled" when ACLs are off. */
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

/**
 * Returns the ACL objects (such as policies or tokens) in a batch RPC request. Throws if there are none or too many.
 */
export function requireAclObjects<T>(items: readonly T[] | null, what: string): readonly T[] {
  if (!items || items.length === 0) throw new AppError('invalid', `must specify as least one ${what}`);
  if (items.length <= maxAclObjectsPerRequest) return items;
  throw new AppError(
    'limit',
    `too many ACL objects in one request: ${items.length} (the limit is ${maxAclObjectsPerRequest})`,
  );
}

/** Throws `invalid` in Nomad's format if the object at position `at` of a request has validation errors. */
export function throwIfAclObjectInvalid(what: string, at: number, errors: readonly string[]): void {
  if (errors.length === 0) return;
  throw new AppError('invalid', `${what} ${at} invalid: ${formatErrors(errors)}`);
}
