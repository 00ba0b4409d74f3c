// SPDX-License-Identifier: MPL-2.0
import { type Namespace, Namespace_UpsertNamespaces, type routes } from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../request/call.ts';
import { empty, type Outcome } from '../response/outcome.ts';

/** HTTP handlers for namespaces. */
export const namespaceHandlers: HandlersOf<typeof routes.namespaces> = {
  create: (call) => put(call, undefined),
  put: (call) => put(call, call.params.name),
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
