// SPDX-License-Identifier: MPL-2.0

import { ACL_ListPolicies, ACL_ResolveToken, ACL_UpsertPolicies, type routes } from '@serai/api';
import { AppError } from '#base';
import type { HandlersOf } from '../../request/call.ts';
import { empty, json } from '../../response/outcome.ts';
import { listed } from '../found.ts';

/** HTTP handlers for ACL policies. */
export const aclPolicyHandlers: HandlersOf<typeof routes.aclPolicies> = {
  /** Those of the caller's token and its roles: also of a management token, which needs none. */
  self: async (call) => {
    const args = call.read();
    const { rpc } = call.services;
    const reply = await rpc.call(ACL_ListPolicies, args, call);
    if (args.AuthToken === '') return listed(reply.Policies, reply);
    const { Token } = await rpc.call(ACL_ResolveToken, { ...args, SecretID: args.AuthToken }, call);
    if (Token?.Type !== 'management') return listed(reply.Policies, reply);
    return listed([], reply);
  },

  put: async (call) => {
    if (call.body.Name !== call.params.name)
      throw new AppError('invalid', 'ACL policy name does not match request path');
    const args = { ...call.write(), Policies: [call.body] };
    const { Index, Warnings } = await call.services.rpc.call(ACL_UpsertPolicies, args, call);
    return Warnings?.length ? json({ Warnings }, { Index }) : empty({ Index });
  },
};
