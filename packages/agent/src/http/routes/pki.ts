// SPDX-License-Identifier: MPL-2.0
import {
  Pki_Bundle,
  Pki_CreateJoinToken,
  Pki_DeleteJoinToken,
  Pki_IssueCli,
  Pki_ListCertificates,
  Pki_ListJoinTokens,
  Pki_ReplaceGossipKey,
  Pki_Revoke,
  Pki_RevokeStolen,
  Pki_Rotate,
  Pki_Status,
  type routes,
  TrustBundle,
  zero,
} from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { empty, json } from '../response/outcome.ts';
import { listed } from './found.ts';

/** HTTP handlers for the certificate authority, certificates and join tokens. */
export const pkiHandlers: HandlersOf<typeof routes.pki> = {
  status: async (call) => {
    const reply = await call.services.rpc.call(Pki_Status, call.read(), call);
    return json(reply, reply);
  },

  certificates: async (call) => {
    const reply = await call.services.rpc.call(Pki_ListCertificates, call.read(), call);
    return listed(reply.Certificates, reply);
  },

  bundle: async (call) => {
    const reply = await call.services.rpc.call(Pki_Bundle, call.read(), call);
    return json(reply.Bundle ?? zero(TrustBundle), reply);
  },

  rotate: async (call) => {
    const reply = await call.services.rpc.call(Pki_Rotate, { ...call.write(), ...call.body }, call);
    return json(reply, { Index: reply.Index });
  },

  revoke: async (call) => {
    const reply = await call.services.rpc.call(Pki_Revoke, { ...call.write(), ...call.body }, call);
    return json(reply, { Index: reply.Index });
  },

  revokeStolen: async (call) => {
    const reply = await call.services.rpc.call(Pki_RevokeStolen, { ...call.write(), ...call.body }, call);
    return json(reply, { Index: reply.Index });
  },

  replaceGossipKey: async (call) => {
    const reply = await call.services.rpc.call(Pki_ReplaceGossipKey, call.write(), call);
    return json(reply, { Index: reply.Index });
  },

  cli: async (call) => {
    const reply = await call.services.rpc.call(Pki_IssueCli, { ...call.write(), ...call.body }, call);
    return json(reply, { Index: reply.Index });
  },

  joinTokens: async (call) => {
    const reply = await call.services.rpc.call(Pki_ListJoinTokens, call.read(), call);
    return listed(reply.Tokens, reply);
  },

  createJoinToken: async (call) => {
    const reply = await call.services.rpc.call(Pki_CreateJoinToken, { ...call.write(), ...call.body }, call);
    return json(reply, { Index: reply.Index });
  },

  deleteJoinToken: async (call) => {
    const args = { ...call.write(), ID: call.params.id };
    const { Index } = await call.services.rpc.call(Pki_DeleteJoinToken, args, call);
    return empty({ Index });
  },
};
