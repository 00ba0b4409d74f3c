// SPDX-License-Identifier: MPL-2.0
// Tests that token secrets can be read back if the operator enables it.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ACLTokenResponse } from '@serai/api';
import { aclCluster } from '#testing';
import { isKeyInUse } from '../keyring/sealed-fields.ts';

test("by default, a token's secret is returned once and not stored", async (t) => {
  const { cluster, token, value, root } = await aclCluster(t);
  const made = await token('dev');
  assert.equal((await value<ACLTokenResponse>(root, `GET /v1/acl/token/${made.AccessorID}`)).SecretID, '');
  assert.equal(cluster.state.get('aclTokens', made.AccessorID)?.SealedSecret, undefined);
});

test('with acl.token_secrets_readable, only management tokens can read a secret again', async (t) => {
  const { cluster, token, ask, value, root } = await aclCluster(t, { acl: { readableSecrets: true } });
  const made = await token('dev');
  const other = await token('dev');
  const path = `GET /v1/acl/token/${made.AccessorID}`;
  assert.equal((await value<ACLTokenResponse>(root, path)).SecretID, made.SecretID);
  assert.equal((await ask(other.SecretID, path)).status, 403);
  const { AccessorID: first } = await value<ACLTokenResponse>(root, 'GET /v1/acl/token/self');
  assert.ok(cluster.state.get('aclTokens', first)?.SealedSecret, 'the first token is no exception');
  const list = await ask(root, 'GET /v1/acl/tokens');
  assert.ok(!list.text.includes(made.SecretID) && !list.text.includes('Sealed'));

  const row = cluster.state.get('aclTokens', made.AccessorID);
  assert.ok(!JSON.stringify(row).includes(made.SecretID), 'stored encrypted');
  assert.ok([...cluster.state.list('rootKeys')].some((key) => isKeyInUse(cluster.state, key.KeyID)));

  // Update the token as Terraform does. The secret does not change.
  await value(root, `PUT /v1/acl/token/${made.AccessorID}`, { ...made, Name: 'renamed' });
  const again = await value<ACLTokenResponse>(root, path);
  assert.deepEqual([again.Name, again.SecretID], ['renamed', made.SecretID]);
});
