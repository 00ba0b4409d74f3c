// SPDX-License-Identifier: MPL-2.0

import {
  ACL_CheckPolicy,
  ACL_DeletePolicies,
  ACL_Explain,
  ACL_GetPolicy,
  ACL_GetRefusal,
  ACL_ListPolicies,
  ACL_May,
  ACL_ResolveToken,
  ACL_UpsertPolicies,
  ACL_Who,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { HandlersOf } from '../../request/call.ts';
import { empty, json } from '../../response/outcome.ts';
import { found, listed } from '../found.ts';

/** HTTP handlers for ACL policies. */
export const aclPolicyHandlers: HandlersOf<typeof routes.aclPolicies> = {
  list: async (call) => {
    const reply = await call.services.rpc.call(ACL_ListPolicies, call.read(), call);
    return listed(reply.Policies, reply);
  },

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

  get: async (call) => {
    const args = { ...call.read(), Name: call.params.name };
    const reply = await call.services.rpc.call(ACL_GetPolicy, args, call);
    return found(reply.Policy, reply, 'ACL policy not found');
  },

  put: async (call) => {
    if (call.body.Name !== call.params.name)
      throw new AppError('invalid', 'ACL policy name does not match request path');
    const args = { ...call.write(), Policies: [call.body] };
    const { Index, Warnings } = await call.services.rpc.call(ACL_UpsertPolicies, args, call);
    return Warnings?.length ? json({ Warnings }, { Index }) : empty({ Index });
  },

  delete: async (call) => {
    const args = { ...call.write(), Names: [call.params.name], Cascade: call.query.cascade === true };
    const { Index } = await call.services.rpc.call(ACL_DeletePolicies, args, call);
    return empty({ Index });
  },
};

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
