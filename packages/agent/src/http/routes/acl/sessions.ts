// SPDX-License-Identifier: MPL-2.0
// Web UI sign-in: a browser exchanges a token, a one-time token or a login for a session cookie. The token itself is
// never returned.

import {
  ACL_CreateSession,
  ACL_EndSession,
  ACL_ExchangeOneTimeToken,
  ACL_Login,
  ACL_OIDCCompleteAuth,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../../request/call.ts';
import { empty } from '../../response/outcome.ts';

type SignIn = Pick<Call<typeof routes.sessions.create>, 'body' | 'services' | 'signal' | 'write'>;

/** HTTP handlers for web UI sessions. */
export const sessionHandlers: HandlersOf<typeof routes.sessions> = {
  create: async (call) => {
    const root = rootOf(call.body.Root);
    const args = { ...call.write(), AuthToken: await tokenFor(call) };
    const { address: Address, browser: Browser } = call.caller;
    const reply = await call.services.rpc.call(ACL_CreateSession, { ...args, Address, Browser }, call);
    const { Secret: secret, Session, Index } = reply;
    // Compute the cookie's lifetime from server times, because the browser's clock may be wrong.
    const lastsMs = Session ? Date.parse(Session.Expires) - Date.parse(Session.Created) : 0;
    const session = { secret, seconds: Math.floor(lastsMs / 1000), root };
    return { kind: 'json', value: Session, meta: { Index }, session };
  },

  leave: async (call) => {
    const { Index } = await call.services.rpc.call(ACL_EndSession, { ...call.write(), ID: '' }, call);
    return { ...empty({ Index }), session: { secret: '', seconds: 0, root: '' } };
  },
};

/** Returns the token secret in a sign-in request, exchanging a one-time token or login for one if necessary. */
async function tokenFor(call: SignIn): Promise<string> {
  const { SecretID, OneTimeSecretID, JWT, OIDC } = call.body;
  const { rpc } = call.services;
  const args = call.write();
  const ways = [SecretID !== '', OneTimeSecretID !== '', JWT !== null, OIDC !== null].filter(Boolean).length;
  if (ways !== 1)
    throw new AppError('invalid', 'specify exactly one of SecretID, OneTimeSecretID, JWT and OIDC');
  if (SecretID !== '') return SecretID.trim();
  if (OneTimeSecretID !== '') {
    const { Token } = await rpc.call(ACL_ExchangeOneTimeToken, { ...args, OneTimeSecretID }, call);
    return secretOf(Token);
  }
  const reply = JWT
    ? await rpc.call(ACL_Login, { ...args, ...JWT }, call)
    : OIDC && (await rpc.call(ACL_OIDCCompleteAuth, { ...args, ...OIDC }, call));
  return secretOf(reply?.ACLToken);
}

function secretOf(token: { readonly SecretID: string } | null | undefined): string {
  if (!token || token.SecretID === '') throw new AppError('denied', 'Permission denied');
  return token.SecretID;
}

/** It becomes part of a header, and the cookie must not reach further than the agent. */
function rootOf(text: string): string {
  if (/^(\/[\w.~-]+)*$/.test(text) && text.length <= 200 && !text.includes('..')) return text;
  throw new AppError('invalid', 'Root must be the path of the agent behind its proxy: /serai');
}
