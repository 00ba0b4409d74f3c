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

test("the removal keeps a policy that another cluster's auth method uses", async () => {
  const remove = async (accessors: readonly string[]): Promise<string[]> => {
    const deleted: string[] = [];
    const policy = accessors
      .map((each) => `path "s/{{identity.entity.aliases.${each}.metadata.x}}" {}`)
      .join('\n');
    const stored: Readonly<Record<string, unknown>> = {
      'sys/auth': { 'm/': { type: 'jwt', accessor: 'own' }, 'west/': { type: 'jwt', accessor: 'other' } },
      'sys/policies/acl/r': { policy },
    };
    const call = async ({ path, method }: { path: string; method?: string }) => {
      if (method === 'DELETE') deleted.push(path);
      return { data: stored[path] };
    };
    const names = { mount: 'm', role: 'r' };
    for await (const { write } of identityRemoval({ call } as unknown as VaultCaller, new Secret('t'), names))
      await write?.();
    return deleted;
  };
  assert.deepEqual(await remove(['own', 'other']), ['sys/auth/m']);
  assert.deepEqual(await remove(['own', 'deleted']), ['sys/auth/m', 'sys/policies/acl/r']);
});

test('the removal warns if the auth method does not exist', async () => {
  const call = async ({ path }: { path: string }) => ({
    data: path === 'sys/auth' ? { 'west/': { type: 'jwt' } } : undefined,
  });
  const names = { mount: 'm', role: 'r' };
  const warnings: (string | undefined)[] = [];
  for await (const { warning } of identityRemoval({ call } as unknown as VaultCaller, new Secret('t'), names))
    warnings.push(warning);
  assert.match(warnings.join(), /no auth method m, so no token is revoked/);
});
