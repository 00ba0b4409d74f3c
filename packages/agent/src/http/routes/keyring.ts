// SPDX-License-Identifier: MPL-2.0
import { Keyring_GetConfig, Keyring_ListPublic, Keyring_Rotate, type routes } from '@serai/api';
import { AppError } from '#base';
import type { HandlersOf } from '../request/call.ts';
import { json, type Outcome } from '../response/outcome.ts';

/** HTTP handlers for the root encryption keys. */
export const keyringHandlers: HandlersOf<typeof routes.keyring> = {
  rotate: async (call) => {
    const { algo, algorithm, full, publish_time: publishTime } = call.query;
    const args = {
      ...call.write(),
      Algorithm: algo ?? algorithm ?? '',
      Full: full,
      PublishTime: publishTime ?? 0,
    };
    const reply = await call.services.rpc.call(Keyring_Rotate, args, call);
    // Nomad returns no index for a new key. Its clients use it in a blocking list query, which would otherwise hang.
    const Key = reply.Key && { ...reply.Key, CreateIndex: 0, ModifyIndex: 0 };
    return json({ ...reply, Key }, { Index: reply.Index });
  },
};

/** A new key is shown a tenth of the time between two rotations before it signs, so its readers look as often. */
const cacheFraction = 10;
/** Maximum time in seconds for which clients may cache the JWKS and OIDC discovery responses. */
const maxCacheSeconds = 3_600;
const nsPerSecond = 1e9;

/** HTTP handlers for the `/.well-known` documents used to verify workload identities. */
export const wellKnownHandlers: HandlersOf<typeof routes.wellKnown> = {
  keys: async (call) => {
    const reply = await call.services.rpc.call(Keyring_ListPublic, call.read(), call);
    const seconds = Math.floor(reply.RotationThreshold / nsPerSecond / cacheFraction);
    return cached({ keys: reply.PublicKeys ?? [] }, Math.min(maxCacheSeconds, seconds), reply.Index);
  },

  discovery: async (call) => {
    const { Issuer: issuer } = await call.services.rpc.call(Keyring_GetConfig, call.read(), call);
    if (issuer === '') throw new AppError('not-found', 'OIDC Discovery endpoint disabled');
    const configuration = {
      issuer,
      jwks_uri: `${issuer.replace(/(?<!\/)\/+$/, '')}/.well-known/jwks.json`,
      response_types_supported: ['code'],
      id_token_signing_alg_values_supported: ['RS256', 'EdDSA'],
      subject_types_supported: ['public'],
    };
    return cached(configuration, maxCacheSeconds, 0);
  },
};

function cached(value: object, seconds: number, index: number): Outcome {
  return {
    kind: 'bytes',
    body: Buffer.from(JSON.stringify(value)),
    contentType: 'application/json',
    headers: { 'Cache-Control': `max-age=${seconds}` },
    ...(index > 0 && { meta: { Index: index } }),
  };
}
