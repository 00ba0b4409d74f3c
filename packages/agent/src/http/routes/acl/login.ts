// SPDX-License-Identifier: MPL-2.0
import { ACL_Login, ACL_OIDCAuthURL, ACL_OIDCCompleteAuth, type routes } from '@serai/api';
import type { HandlersOf } from '../../request/call.ts';
import { json } from '../../response/outcome.ts';
import { tokenResponse } from './responses.ts';

/** HTTP handlers for JWT and OIDC login. */
export const loginHandlers: HandlersOf<typeof routes.login> = {
  jwt: async (call) => {
    const reply = await call.services.rpc.call(ACL_Login, { ...call.write(), ...call.body }, call);
    return json(reply.ACLToken && tokenResponse(reply.ACLToken), { Index: reply.Index });
  },

  oidcAuthUrl: async (call) =>
    json(await call.services.rpc.call(ACL_OIDCAuthURL, { ...call.write(), ...call.body }, call)),

  oidcCompleteAuth: async (call) => {
    const reply = await call.services.rpc.call(ACL_OIDCCompleteAuth, { ...call.write(), ...call.body }, call);
    return json(reply.ACLToken && tokenResponse(reply.ACLToken), { Index: reply.Index });
  },
};
