// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRules, privilegesOf } from '#consul';
import { aclCluster } from '#testing';
import { defaultTokenPrivileges } from './default-token.ts';

test('writes and reads of the keyring, ACLs and operator routes are privileges; other reads are not', () => {
  const of = (rules: string): string[] => privilegesOf([parseRules(rules, 'p')]);
  assert.deepEqual(of('service_prefix "" { policy = "read" }\nkeyring = "deny"'), []);
  assert.deepEqual(of('key "a" { policy = "write" }'), ['key:write']);
  for (const on of ['keyring', 'acl', 'operator']) assert.deepEqual(of(`${on} = "read"`), [`${on}:read`]);
});

test('a management token as the default token is privileged; an unknown token is not', async (t) => {
  const { cluster, root } = await aclCluster(t);
  const of = async (token: string): Promise<readonly string[]> =>
    (await defaultTokenPrivileges({ region: 'global', token }, { rpc: cluster.rpc, signal: t.signal }))
      .privileges;
  assert.deepEqual([await of(root), await of('unknown'), await of('')], [['management'], [], []]);
});
