// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zeroTime } from '@serai/api';
import type { RpcCaller } from '#rpc';
import { IdentitySigner } from './identity-signer.ts';

test("the default identity comes from a Nomad server's allocation, also beside a named identity", async (t) => {
  // Responds as Nomad 1.11.3 does.
  const call = async (_method: unknown, { Identities }: { Identities: { IdentityName: string }[] }) => ({
    Rejections: Identities.filter(({ IdentityName }) => IdentityName === 'default').map((identity) => ({
      ...identity,
      Reason: 'identity not found',
    })),
    SignedIdentities: Identities.filter(({ IdentityName }) => IdentityName !== 'default').map((identity) => ({
      ...identity,
      JWT: 'signed',
      Expiration: zeroTime,
    })),
  });
  const rpc = { call } as unknown as RpcCaller;
  const signer = new IdentitySigner({ region: 'global', secretId: () => 'secret' }, { rpc });
  const alloc = { ID: 'a', SignedIdentities: { web: 'given' } };
  assert.deepEqual(await signer.sign({ alloc, taskName: 'web', names: ['default', 'aws'] }, t.signal), [
    { name: 'default', token: 'given', expiresMs: undefined },
    { name: 'aws', token: 'signed', expiresMs: undefined },
  ]);
});
