// SPDX-License-Identifier: MPL-2.0
import { ACL_CheckPolicy, ACL_Explain, ACL_GetRefusal, ACL_May, ACL_Who, type routes } from '@serai/api';
import type { HandlersOf } from '../../request/call.ts';
import { json } from '../../response/outcome.ts';
import { found } from '../found.ts';

/** HTTP handlers for checking and explaining ACL permissions. */
export const aclExplainHandlers: HandlersOf<typeof routes.aclExplain> = {
  action: async (call) => {
    const { action = '', accessor = '' } = call.query;
    const args = { ...call.read(), Action: action, AccessorID: accessor };
    const reply = await call.services.rpc.call(ACL_Explain, args, call);
    return found(reply.Explanation, reply, 'ACL token not found');
  },

  may: async (call) => {
    const args = { ...call.read(), Actions: call.body.Actions };
    return json(await call.services.rpc.call(ACL_May, args, call));
  },

  check: async (call) => {
    const reply = await call.services.rpc.call(ACL_CheckPolicy, { ...call.read(), ...call.body }, call);
    return json(reply.Check);
  },

  who: async (call) => {
    const args = { ...call.read(), Action: call.query.action ?? '' };
    const reply = await call.services.rpc.call(ACL_Who, args, call);
    return found(reply.Who, reply, 'policy not found');
  },

  refusal: async (call) => {
    const args = { ...call.read(), RequestID: call.params.id };
    const reply = await call.services.rpc.call(ACL_GetRefusal, args, call);
    return found(reply.Refusal, reply, 'ACL refusal not found');
  },
};
