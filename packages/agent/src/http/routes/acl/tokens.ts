// SPDX-License-Identifier: MPL-2.0
import {
  ACL_Bootstrap,
  ACL_ExchangeOneTimeToken,
  ACL_GetToken,
  ACL_ResolveToken,
  ACL_RotateToken,
  ACL_UpsertTokens,
  type ACLToken,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../../request/call.ts';
import { json, type Outcome } from '../../response/outcome.ts';
import { found } from '../found.ts';
import { tokenResponse } from './responses.ts';

const notFound = 'ACL token not found';

/** HTTP handlers for ACL tokens, including the ACL bootstrap. */
export const aclTokenHandlers: HandlersOf<typeof routes.aclTokens> = {
  bootstrap: async (call) => {
    const args = { ...call.write(), BootstrapSecret: call.body?.BootstrapSecret ?? '', ResetIndex: 0 };
    const { Tokens, Index } = await call.services.rpc.call(ACL_Bootstrap, args, call);
    return json((Tokens ?? []).map(tokenResponse)[0] ?? null, { Index });
  },

  create: (call) => put(call, { isShownOnce: call.query.show_once === true }),

  self: async (call) => {
    const args = call.read();
    const reply = await call.services.rpc.call(ACL_ResolveToken, { ...args, SecretID: args.AuthToken }, call);
    return found(reply.Token && tokenResponse(reply.Token), reply, notFound);
  },

  exchange: async (call) => {
    const args = { ...call.write(), OneTimeSecretID: call.body.OneTimeSecretID };
    const { Token, Index } = await call.services.rpc.call(ACL_ExchangeOneTimeToken, args, call);
    return json({ Token: Token && tokenResponse(Token), Index }, { Index });
  },

  get: async (call) => {
    const args = { ...call.read(), AccessorID: call.params.accessor, ReadsSecrets: !call.query.show_once };
    const reply = await call.services.rpc.call(ACL_GetToken, args, call);
    return found(reply.Token && tokenResponse(reply.Token), reply, notFound);
  },

  rotate: async (call) => {
    const args = {
      ...call.write(),
      AccessorID: call.params.accessor,
      UpdatesOperatorFile: call.query.operator_file === true,
      Force: call.query.force === true,
    };
    const { Token, Warnings, Index } = await call.services.rpc.call(ACL_RotateToken, args, call);
    return json(Token && { ...tokenResponse(Token), Warnings }, { Index });
  },

  put: (call) => {
    if (call.body.AccessorID !== call.params.accessor) {
      throw new AppError('invalid', 'ACL token accessor does not match request path');
    }
    return put(call, { isShownOnce: true });
  },
};

/** Terraform ignores the secret of a token that it creates and reads it back, so that must work unless a client opts out. */
async function put(
  call: Pick<Call, 'write' | 'services' | 'signal'> & { readonly body: ACLToken },
  { isShownOnce }: { readonly isShownOnce: boolean },
): Promise<Outcome> {
  const args = { ...call.write(), Tokens: [call.body], ReadsSecrets: !isShownOnce };
  const { Tokens, Index, Warnings } = await call.services.rpc.call(ACL_UpsertTokens, args, call);
  const [token = null] = (Tokens ?? []).map(tokenResponse);
  return json(token && Warnings?.length ? { ...token, Warnings } : token, { Index });
}
