// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Secret } from '#base';
import type { VaultCaller } from '../vault-client.ts';
import { keySyncPolicyName } from './key-steps.ts';
import { identityRemoval } from './removal-steps.ts';

test('the removal deletes the auth method and policies, or nothing if the method has other uses', async () => {
  const deleted: string[] = [];
  const remove = async (type: string, keys: readonly string[]): Promise<void> => {
    const call = async ({ path, method }: { path: string; method?: string }) => {
      if (method === 'DELETE') deleted.push(path);
      return { data: { 'm/': { type }, keys } };
    };
    for await (const { write } of identityRemoval({ call } as unknown as VaultCaller, new Secret('t'), {
      mount: 'm',
      role: 'r',
    }))
      await write?.();
  };
  await assert.rejects(remove('userpass', []), /not of type jwt/);
  await assert.rejects(remove('jwt', ['r', 'ci']), /other roles \(ci\)/);
  await remove('jwt', ['r']);
  assert.deepEqual(deleted, [
    'sys/auth/m',
    'sys/policies/acl/r',
    `sys/policies/acl/${keySyncPolicyName('m')}`,
  ]);
});
