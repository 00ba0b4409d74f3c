// SPDX-License-Identifier: MPL-2.0
import { ACL_UpsertBindingRules, type ACLBindingRule, type routes } from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../../request/call.ts';
import { json, type Outcome } from '../../response/outcome.ts';

/** HTTP handlers for ACL binding rules. */
export const aclBindingRuleHandlers: HandlersOf<typeof routes.aclBindingRules> = {
  create: (call) => put(call),

  put: (call) => {
    if (call.body.ID !== call.params.id) {
      throw new AppError('invalid', 'ACL binding rule ID does not match request path');
    }
    return put(call);
  },
};

async function put(
  call: Pick<Call, 'write' | 'services' | 'signal'> & { readonly body: ACLBindingRule },
): Promise<Outcome> {
  const args = { ...call.write(), ACLBindingRules: [call.body] };
  const { ACLBindingRules, Index } = await call.services.rpc.call(ACL_UpsertBindingRules, args, call);
  return json(ACLBindingRules?.[0] ?? null, { Index });
}
