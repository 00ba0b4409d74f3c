// SPDX-License-Identifier: MPL-2.0
import {
  ACL_DeleteRolesByID,
  ACL_GetRoleByID,
  ACL_GetRoleByName,
  ACL_ListRoles,
  ACL_UpsertRoles,
  type ACLRole,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../../request/call.ts';
import { empty, json, type Outcome } from '../../response/outcome.ts';
import { found, listed } from '../found.ts';

const notFound = 'ACL role not found';

/** HTTP handlers for ACL roles. */
export const aclRoleHandlers: HandlersOf<typeof routes.aclRoles> = {
  list: async (call) => {
    const reply = await call.services.rpc.call(ACL_ListRoles, call.read(), call);
    return listed(reply.ACLRoles, reply);
  },

  create: (call) => put(call),

  byName: async (call) => {
    const args = { ...call.read(), RoleName: call.params.name };
    const reply = await call.services.rpc.call(ACL_GetRoleByName, args, call);
    return found(reply.ACLRole, reply, notFound);
  },

  get: async (call) => {
    const args = { ...call.read(), RoleID: call.params.id };
    const reply = await call.services.rpc.call(ACL_GetRoleByID, args, call);
    return found(reply.ACLRole, reply, notFound);
  },

  put: (call) => {
    if (call.body.ID !== call.params.id) {
      throw new AppError('invalid', 'ACL role ID does not match request path');
    }
    return put(call);
  },

  delete: async (call) => {
    const args = { ...call.write(), ACLRoleIDs: [call.params.id] };
    const { Index } = await call.services.rpc.call(ACL_DeleteRolesByID, args, call);
    return empty({ Index });
  },
};

async function put(
  call: Pick<Call, 'write' | 'services' | 'signal'> & { readonly body: ACLRole },
): Promise<Outcome> {
  const args = { ...call.write(), ACLRoles: [call.body] };
  const { ACLRoles, Index } = await call.services.rpc.call(ACL_UpsertRoles, args, call);
  return json(ACLRoles?.[0] ?? null, { Index });
}
