// SPDX-License-Identifier: MPL-2.0
import {
  type Namespace,
  Namespace_DeleteNamespaces,
  Namespace_GetNamespace,
  Namespace_ListNamespaces,
  Namespace_UpsertNamespaces,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../request/call.ts';
import { empty, type Outcome } from '../response/outcome.ts';
import { found, listed } from './found.ts';

/** HTTP handlers for namespaces. */
export const namespaceHandlers: HandlersOf<typeof routes.namespaces> = {
  list: async (call) => {
    const reply = await call.services.rpc.call(Namespace_ListNamespaces, call.read(), call);
    return listed(reply.Namespaces, reply);
  },

  get: async (call) => {
    const args = { ...call.read(), Name: call.params.name };
    const reply = await call.services.rpc.call(Namespace_GetNamespace, args, call);
    return found(reply.Namespace, reply, 'Namespace not found');
  },

  create: (call) => put(call, undefined),
  put: (call) => put(call, call.params.name),

  delete: async (call) => {
    const args = { ...call.write(), Namespaces: [call.params.name], Cascade: call.query.cascade === true };
    const { Index } = await call.services.rpc.call(Namespace_DeleteNamespaces, args, call);
    return empty({ Index });
  },
};

async function put(
  call: Pick<Call, 'write' | 'services' | 'signal'> & { readonly body: Namespace },
  pathName: string | undefined,
): Promise<Outcome> {
  if (pathName !== undefined && call.body.Name !== pathName)
    throw new AppError('invalid', 'Namespace name does not match request path');
  const args = { ...call.write(), Namespaces: [call.body] };
  const { Index } = await call.services.rpc.call(Namespace_UpsertNamespaces, args, call);
  return empty({ Index });
}
