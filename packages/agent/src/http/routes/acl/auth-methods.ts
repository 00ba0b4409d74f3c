// SPDX-License-Identifier: MPL-2.0

import {
  ACL_GetAuthMethod,
  ACL_Login,
  ACL_OIDCCompleteAuth,
  ACL_UpsertAuthMethods,
  type ACLAuthMethod,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../../request/call.ts';
import { json, type Outcome } from '../../response/outcome.ts';
import { found } from '../found.ts';
import { authMethodResponse, tokenResponse } from './responses.ts';

/** HTTP handlers for ACL auth methods. */
export const aclAuthMethodHandlers: HandlersOf<typeof routes.aclAuthMethods> = {
  create: (call) => put(call),

  get: async (call) => {
    const args = { ...call.read(), MethodName: call.params.name };
    const reply = await call.services.rpc.call(ACL_GetAuthMethod, args, call);
    const method = reply.AuthMethod && authMethodResponse(reply.AuthMethod);
    return found(method, reply, 'ACL auth-method not found');
  },

  put: (call) => {
    if (call.body.Name !== call.params.name) {
      throw new AppError('invalid', 'ACL auth-method name does not match request path');
    }
    return put(call);
  },
};

async function put(
  call: Pick<Call, 'write' | 'services' | 'signal'> & { readonly body: ACLAuthMethod },
): Promise<Outcome> {
  const args = { ...call.write(), AuthMethods: [call.body] };
  const { AuthMethods, Index } = await call.services.rpc.call(ACL_UpsertAuthMethods, args, call);
  return json((AuthMethods ?? []).map(authMethodResponse)[0] ?? null, { Index });
}

/** HTTP handlers for JWT and OIDC login. */
export const loginHandlers: HandlersOf<typeof routes.login> = {
  jwt: async (call) => {
    const reply = await call.services.rpc.call(ACL_Login, { ...call.write(), ...call.body }, call);
    return json(reply.ACLToken && tokenResponse(reply.ACLToken), { Index: reply.Index });
  },

  oidcCompleteAuth: async (call) => {
    const reply = await call.services.rpc.call(ACL_OIDCCompleteAuth, { ...call.write(), ...call.body }, call);
    return json(reply.ACLToken && tokenResponse(reply.ACLToken), { Index: reply.Index });
  },
};
