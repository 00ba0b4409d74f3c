// SPDX-License-Identifier: MPL-2.0
import {
  ACL_DeleteBindingRules,
  ACL_GetBindingRule,
  ACL_ListBindingRules,
  ACL_UpsertBindingRules,
  type ACLBindingRule,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../../request/call.ts';
import { empty, json, type Outcome } from '../../response/outcome.ts';
import { found, listed } from '../found.ts';

/** HTTP handlers for ACL binding rules. */
export const aclBindingRuleHandlers: HandlersOf<typeof routes.aclBindingRules> = {
  list: async (call) => {
    const reply = await call.services.rpc.call(ACL_ListBindingRules, call.read(), call);
    return listed(reply.ACLBindingRules, reply);
  },

  create: (call) => put(call),

  get: async (call) => {
    const args = { ...call.read(), ACLBindingRuleID: call.params.id };
    const reply = await call.services.rpc.call(ACL_GetBindingRule, args, call);
    return found(reply.ACLBindingRule, reply, 'ACL binding rule not found');
  },

  put: (call) => {
    if (call.body.ID !== call.params.id) {
      throw new AppError('invalid', 'ACL binding rule ID does not match request path');
    }
    return put(call);
  },

  delete: async (call) => {
    const args = { ...call.write(), ACLBindingRuleIDs: [call.params.id] };
    const { Index } = await call.services.rpc.call(ACL_DeleteBindingRules, args, call);
    return empty({ Index });
  },
};

async function put(
  call: Pick<Call, 'write' | 'services' | 'signal'> & { readonly body: ACLBindingRule },
): Promise<Outcome> {
  const args = { ...call.write(), ACLBindingRules: [call.body] };
  const { ACLBindingRules, Index } = await call.services.rpc.call(ACL_UpsertBindingRules, args, call);
  return json(ACLBindingRules?.[0] ?? null, { Index });
}
