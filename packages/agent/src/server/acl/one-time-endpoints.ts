// SPDX-License-Identifier: MPL-2.0
// One-time tokens hand an ACL token to a browser without putting its secret in a URL.

import { ACL_ExchangeOneTimeToken, ACL_UpsertOneTimeToken, isSessionSecret } from '@serai/api';
import { putOneTimeToken, secretHash, takeOneTimeToken } from '#state';
import { openWithSecret, sealWithSecret } from '../authz/sealed-secret.ts';
import type { CoreContext } from '../core/context.ts';
import type { Endpoint } from '../core/endpoint.ts';
import { aclEndpoint } from './acl-endpoint.ts';
import { callerGrants, permissionDeniedError } from './caller-grants.ts';
import { currentRoles, toApiToken } from './token.ts';

/** Lifetime of a one-time token, in milliseconds. */
const oneTimeTokenTtlMs = 600_000;

/** Returns the RPC endpoints that create and exchange one-time tokens. */
export function oneTimeTokenEndpoints(context: CoreContext): readonly Endpoint[] {
  const { clock, random, store, writes: loop } = context;
  return [
    aclEndpoint(context, ACL_UpsertOneTimeToken, async (args, rpc) => {
      const { token } = callerGrants(store.snapshot(), rpc);
      // A browser session must not be exchangeable for the token behind it.
      if (!token || isSessionSecret(args.AuthToken)) throw permissionDeniedError();
      const OneTimeSecretID = random.uuid();
      const row = {
        SecretHash: secretHash(OneTimeSecretID),
        AccessorID: token.AccessorID,
        SealedSecret: sealWithSecret(args.AuthToken, OneTimeSecretID, context),
        ExpiresAt: new Date(clock.nowMs() + oneTimeTokenTtlMs).toISOString(),
      };
      const { index, result } = await loop.write('create one-time token', (tx) => putOneTimeToken(tx, row));
      const { AccessorID, ExpiresAt, CreateIndex, ModifyIndex } = result;
      const OneTimeToken = { OneTimeSecretID, AccessorID, ExpiresAt, CreateIndex, ModifyIndex };
      return { OneTimeToken, Index: index };
    }),
    aclEndpoint(context, ACL_ExchangeOneTimeToken, async ({ OneTimeSecretID }) => {
      const { index, result } = await loop.write('exchange one-time token', (tx) =>
        takeOneTimeToken(tx, secretHash(OneTimeSecretID), clock.nowMs()),
      );
      if (!result) throw permissionDeniedError();
      const { token, oneTime } = result;
      const secret = openWithSecret(oneTime.SealedSecret, OneTimeSecretID);
      const Roles = currentRoles(store.snapshot(), token);
      return { Token: toApiToken({ ...token, Roles }, secret), Index: index };
    }),
  ];
}
