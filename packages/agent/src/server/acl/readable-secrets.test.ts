// SPDX-License-Identifier: MPL-2.0
// Tests that token secrets can be read back if the operator enables it.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ACLTokenResponse } from '@serai/api';
import { aclCluster } from '#testing';
import { isKeyInUse } from '../keyring/sealed-fields.ts';

test("with show_once, a token's secret is returned once and not stored", async (t) => {
  const { cluster, value, root } = await aclCluster(t);
  const made = await value<ACLTokenResponse>(root, 'PUT /v1/acl/token?show_once=true', {
    Type: 'management',
  });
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

test('Terraform reads the secret of a token that it created, and another administrator reads the rest', async (t) => {
  const { cluster, port, ask, value, root } = await aclCluster(t);
  const terraform = (as: string, path: string, body?: object): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}/v1/acl/${path}`, {
      headers: { 'X-Nomad-Token': as },
      ...(body && { method: 'PUT', body: JSON.stringify(body) }),
    });
  const fields = { Type: 'client', Policies: ['dev'] };
  const made = (await (await terraform(root, 'token', fields)).json()) as ACLTokenResponse;
  const path = `token/${made.AccessorID}`;
  await terraform(root, path, { ...fields, AccessorID: made.AccessorID, Name: 'renamed' });
  const read = (await (await terraform(root, path)).json()) as ACLTokenResponse;
  assert.deepEqual([read.Name, read.SecretID], ['renamed', made.SecretID]);

  const other = await value<ACLTokenResponse>(root, 'PUT /v1/acl/token', { Type: 'management' });
  const seen = await value<ACLTokenResponse>(other.SecretID, `GET /v1/acl/${path}`);
  assert.deepEqual([seen.Name, seen.SecretID], ['renamed', '']);
  assert.equal((await value<ACLTokenResponse>(root, `GET /v1/acl/${path}?show_once=true`)).SecretID, '');
  const once = await value<ACLTokenResponse>(root, 'PUT /v1/acl/token?show_once=true', fields);
  assert.equal(cluster.state.get('aclTokens', once.AccessorID)?.CreatorSecret, undefined);

  const row = cluster.state.get('aclTokens', made.AccessorID);
  assert.ok(!JSON.stringify(row).includes(made.SecretID), 'stored encrypted');
  assert.doesNotMatch(
    (await ask(root, 'GET /v1/acl/tokens')).text,
    new RegExp(`${made.SecretID}|CreatorSecret`),
  );
});
