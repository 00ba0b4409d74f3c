// SPDX-License-Identifier: MPL-2.0
// In a region with ACLs, sensitive routes need a token in the request whose own policies allow them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catalogAgent } from './catalog-agent.ts';

const secret = 'aaaaaaaa-0000-0000-0000-000000000001';
const sensitive = [
  'GET operator/keyring',
  'GET snapshot',
  'GET acl/tokens',
  'PUT acl/token',
  'PUT acl/policy',
  'GET agent/monitor',
  'PUT agent/reload',
  'PUT agent/token/agent',
];

function send(url: string, request: string, token = '', body: object = {}): Promise<Response> {
  const [method = '', path] = request.split(' ');
  const init = { method, headers: token === '' ? {} : { 'X-Consul-Token': token } };
  return fetch(`${url}/v1/${path}`, method === 'GET' ? init : { ...init, body: JSON.stringify(body) });
}

async function assertDenied(url: string, tokens: readonly string[]): Promise<void> {
  for (const token of tokens)
    for (const request of sensitive)
      assert.equal((await send(url, request, token)).status, 403, `${request} with "${token}"`);
}

test('neither the default policy nor the default token grants a sensitive route', async (t) => {
  const { url } = await catalogAgent(t, secret, { regionAcls: true, allowByDefault: true });
  const { SecretID } = (await (await send(url, 'PUT acl/token', secret)).json()) as { SecretID: string };
  assert.equal((await send(url, 'PUT agent/token/default', secret, { Token: secret })).status, 200);
  await assertDenied(url, ['', 'anonymous', SecretID]);
  assert.equal((await send(url, 'GET acl/token/self', SecretID)).status, 200);
  assert.equal((await send(url, 'PUT kv/a')).status, 200);
});

test('with catalog ACLs disabled, an arbitrary token does not grant a sensitive route', async (t) => {
  const { url } = await catalogAgent(t, undefined, { regionAcls: true });
  await assertDenied(url, ['', 'arbitrary']);
});

test('in a region without ACLs the default token applies everywhere, as in Consul', async (t) => {
  const { url } = await catalogAgent(t, secret);
  await send(url, 'PUT agent/token/default', secret, { Token: secret });
  assert.equal((await send(url, 'GET acl/tokens')).status, 200);
});
