// SPDX-License-Identifier: MPL-2.0
import { ACL_UpsertRoles, type ACLRole, type routes } from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../../request/call.ts';
import { json, type Outcome } from '../../response/outcome.ts';

/** HTTP handlers for ACL roles. */
export const aclRoleHandlers: HandlersOf<typeof routes.aclRoles> = {
  create: (call) => put(call),

  put: (call) => {
    if (call.body.ID !== call.params.id) {
      throw new AppError('invalid', 'ACL role ID does not match request path');
    }
    return put(call);
  },
};

async function put(
  call: Pick<Call, 'write' | 'services' | 'signal'> & { readonly body: ACLRole },
): Promise<Outcome> {
  const args = { ...call.write(), ACLRoles: [call.body] };
  const { ACLRoles, Index } = await call.services.rpc.call(ACL_UpsertRoles, args, call);
  return json(ACLRoles?.[0] ?? null, { Index });
}
