// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { ACLPolicy, ACLPolicyListStub, ACLRole, ACLTokenListStub, ACLTokenResponse } from '@serai/api';
import { aclCluster } from '#testing';

const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const readOnly = 'namespace "default" { policy = "read" }';
const hour = 3_600_000;

test('every endpoint reports that ACLs are disabled when they are', async (t) => {
  const { ask } = await aclCluster(t, { acl: { enabled: false }, bootstrap: false });
  for (const line of ['PUT /v1/acl/bootstrap', 'GET /v1/acl/tokens', 'GET /v1/acl/policy/x']) {
    const { status, text } = await ask('', line);
    assert.deepEqual([status, text], [400, 'ACL support disabled'], line);
  }
});

test('bootstrap succeeds once, and accepts a secret that the operator supplies', async (t) => {
  const { ask, value } = await aclCluster(t, { bootstrap: false });
  const bad = await ask('', 'PUT /v1/acl/bootstrap', { BootstrapSecret: 'short' });
  assert.deepEqual([bad.status, bad.text], [400, 'invalid acl token']);
  const secret = '2b778dd9-f5f1-6f29-b4b4-9a5fa948757a';
  const root = await value<ACLTokenResponse>('', 'PUT /v1/acl/bootstrap', { BootstrapSecret: secret });
  assert.deepEqual(
    [root.SecretID, root.Name, root.Type, root.Global, root.ExpirationTime, root.ExpirationTTL],
    [secret, 'Bootstrap Token', 'management', true, null, ''],
  );
  assert.match(root.AccessorID, uuid);
  const again = await ask('', 'PUT /v1/acl/bootstrap');
  assert.equal(again.status, 400);
  assert.match(again.text, /^ACL bootstrap already done \(reset index: \d+\)$/);
});

test('a reset file in the data directory allows one more bootstrap per reset index', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'serai-acl-'));
  t.after(() => rm(directory, { recursive: true, maxRetries: 10 }));
  const resetFile = join(directory, 'acl-bootstrap-reset');
  const { ask, root } = await aclCluster(t, { acl: { resetFile } });
  const index = (await ask('', 'PUT /v1/acl/bootstrap')).text.match(/\d+/)?.[0] ?? '';
  await writeFile(resetFile, '999999');
  assert.match(
    (await ask('', 'PUT /v1/acl/bootstrap')).text,
    /Invalid bootstrap reset index \(specified 999999,/,
  );
  await writeFile(resetFile, 'garbage');
  assert.match((await ask('', 'PUT /v1/acl/bootstrap')).text, /already done/);
  await writeFile(resetFile, `${index}\n`);
  const second = (await ask('', 'PUT /v1/acl/bootstrap')).json<ACLTokenResponse>();
  assert.notEqual(second.SecretID, root);
  assert.match((await ask('', 'PUT /v1/acl/bootstrap')).text, /Invalid bootstrap reset index/);
  assert.equal((await ask(root, 'GET /v1/acl/tokens')).status, 200, 'the first one stays');
});

test('policies are validated, stored and readable only by tokens that hold them', async (t) => {
  const { ask, value, root, token } = await aclCluster(t);
  const put = (name: string, fields: object) =>
    ask(root, `PUT /v1/acl/policy/${name}`, { Name: name, ...fields });
  for (const name of ['dev', 'ops']) assert.equal((await put(name, { Rules: readOnly })).status, 200);
  const wrong = await put('bad', { Rules: 'namespace { policy = "read" }' });
  assert.equal(wrong.status, 400);
  assert.match(wrong.text, /^policy 0 invalid: 1 error occurred:\n\t\* failed to parse rules: /);
  assert.match((await put('a_b', { Rules: '' })).text, /invalid name 'a_b'/);
  assert.match((await put('c', { JobACL: { JobID: 'web' } })).text, /namespace must be set to set job ID/);
  assert.deepEqual(
    (await ask(root, 'PUT /v1/acl/policy/x', { Name: 'y' })).text,
    'ACL policy name does not match request path',
  );

  const unusual = await put('top', { Rules: 'variable {\npath = "*"\ncapabilities = ["read"]\n}' });
  assert.match(unusual.text, /^\{"Warnings":\["top:1,1-9: Unusual block; Variables belong in a namespace/);
  assert.equal((await put('top', { Rules: '' })).text, '');
  assert.equal((await ask(root, 'DELETE /v1/acl/policy/top')).status, 200);

  const policy = await value<ACLPolicy>(root, 'GET /v1/acl/policy/dev');
  assert.equal(policy.Rules, readOnly);
  assert.ok(JSON.stringify(policy.RulesJSON).includes('"list-jobs"'));

  const { SecretID: secret } = await token('dev');
  const names = async (as: string, line = 'GET /v1/acl/policies') =>
    (await value<ACLPolicyListStub[]>(as, line)).map(({ Name }) => Name);
  assert.deepEqual(await names(root), ['dev', 'ops']);
  assert.deepEqual(await names(secret), ['dev']);
  assert.deepEqual(await names(secret, 'GET /v1/acl/policy/self'), ['dev']);
  assert.deepEqual(await names(root, 'GET /v1/acl/policy/self'), []);
  assert.deepEqual(await names(''), []);
  assert.equal((await ask(secret, 'GET /v1/acl/policy/dev')).status, 200);
  assert.equal((await ask(secret, 'GET /v1/acl/policy/ops')).status, 403);
  assert.equal((await ask(secret, 'GET /v1/acl/policy/none')).status, 403, 'not even that it is not there');
  assert.equal((await ask(root, 'GET /v1/acl/policy/none')).text, 'ACL policy not found');
  assert.equal((await ask('', 'GET /v1/acl/policy/anonymous')).text, 'ACL policy not found');
  assert.equal((await ask('wrong', 'GET /v1/acl/policies')).status, 403);
});

test("a token's secret is not stored in the state or shown to other tokens after creation", async (t) => {
  const { cluster, value, root, token } = await aclCluster(t);
  const made = await token('dev');
  assert.match(made.SecretID, uuid);
  const read = (as: string, line: string) => value<ACLTokenResponse>(as, line);
  const admin = await value<ACLTokenResponse>(root, 'PUT /v1/acl/token', { Type: 'management' });
  assert.equal((await read(admin.SecretID, `GET /v1/acl/token/${made.AccessorID}`)).SecretID, '');
  assert.equal((await read(made.SecretID, `GET /v1/acl/token/${made.AccessorID}`)).SecretID, made.SecretID);
  assert.equal((await read(made.SecretID, 'GET /v1/acl/token/self')).SecretID, made.SecretID);
  const stored = JSON.stringify([...cluster.state.list('aclTokens')]);
  for (const secret of [root, made.SecretID]) assert.ok(!stored.includes(secret));
  const list = await value<ACLTokenListStub[]>(root, 'GET /v1/acl/tokens');
  assert.equal(list.length, 3);
  assert.ok(!/Secret/.test(JSON.stringify(list)));
});

test('invalid tokens are rejected with the reason', async (t) => {
  const { ask, root, token } = await aclCluster(t);
  const create = async (fields: object) => {
    const { status, text } = await ask(root, 'PUT /v1/acl/token', fields);
    assert.equal(status, 400, text);
    return text.replace(/^token 0 invalid: 1 error occurred:\n\t\* /, '');
  };
  assert.equal(await create({}), 'token type must be client or management');
  assert.equal(await create({ Type: 'client' }), 'client token missing policies or roles');
  assert.equal(
    await create({ Type: 'management', Policies: ['a'] }),
    'management token cannot be associated with policies or roles',
  );
  assert.equal(await create({ Type: 'management', Name: 'x'.repeat(257) }), 'token name too long');
  assert.equal(
    await create({ Type: 'management', ExpirationTTL: '30s' }),
    'expiration time cannot be less than 1m0s in the future (was 30s)',
  );
  assert.equal(
    await create({ Type: 'management', ExpirationTTL: '721h' }),
    'expiration time cannot be more than 720h0m0s in the future (was 721h0m0s)',
  );
  assert.match(await create({ Type: 'management', ExpirationTTL: '-1h' }), /should not be negative/);
  assert.equal(
    await create({ Type: 'management', ExpirationTime: '2001-01-01T00:00:00Z' }),
    'expiration time cannot be before create time',
  );
  assert.equal(await create({ Type: 'client', Roles: [{ Name: 'nobody' }] }), 'cannot find role nobody');
  assert.equal(await create({ Type: 'client', AccessorID: 'x1' }), 'cannot find token x1');
  const { AccessorID } = await token('dev');
  const change = async (fields: object) =>
    (await ask(root, `PUT /v1/acl/token/${AccessorID}`, { AccessorID, Type: 'management', ...fields })).text;
  assert.match(await change({ Global: true }), /cannot toggle global mode/);
  assert.match(await change({ ExpirationTTL: '2h' }), /cannot update expiration TTL/);
  assert.match(await change({ ExpirationTime: '2101-01-01T00:00:00Z' }), /cannot update expiration time/);
  const missing = await ask(root, 'DELETE /v1/acl/token/nope');
  assert.deepEqual([missing.status, missing.text], [400, 'Cannot delete nonexistent tokens: nope']);
});

test('an expired token is denied immediately and deleted later', async (t) => {
  const { cluster, ask, value, root } = await aclCluster(t);
  const made = await value<ACLTokenResponse>(root, 'PUT /v1/acl/token', {
    Type: 'management',
    ExpirationTTL: '1h',
  });
  assert.equal(made.ExpirationTTL, '1h0m0s');
  assert.equal(Date.parse(made.ExpirationTime ?? '') - Date.parse(made.CreateTime), hour);
  assert.equal((await ask(made.SecretID, 'GET /v1/acl/policies')).status, 200);
  await cluster.clock.advance(hour);
  assert.equal((await ask(made.SecretID, 'GET /v1/acl/policies')).status, 403);
  assert.equal((await ask(made.SecretID, 'GET /v1/acl/token/self')).status, 404);
  assert.equal((await ask(root, `GET /v1/acl/token/${made.AccessorID}`)).status, 200);
  await cluster.clock.advance(2 * hour + 60_000);
  await cluster.server.context.collectAll();
  assert.equal((await ask(root, `GET /v1/acl/token/${made.AccessorID}`)).status, 404);
});

test('roles grant their policies, and are shown under their current names', async (t) => {
  const { ask, value, root } = await aclCluster(t);
  const put = (line: string, fields: object) => ask(root, `PUT /v1/acl/${line}`, fields);
  await put('policy/dev', { Name: 'dev', Rules: readOnly });
  assert.match((await put('role', { Name: 'r', Policies: [] })).text, /at least one policy/);
  assert.equal((await put('role', { Name: 'r', Policies: [{ Name: 'no' }] })).text, 'cannot find policy no');
  const role = (await put('role', { Name: 'devs', Policies: [{ Name: 'dev' }] })).json<ACLRole>();
  assert.match(role.ID, uuid);
  assert.match((await put('role', { Name: 'devs', Policies: [{ Name: 'dev' }] })).text, /already exists/);
  assert.equal((await put('role/x', { ID: 'y' })).text, 'ACL role ID does not match request path');
  const made = await value<ACLTokenResponse>(root, 'PUT /v1/acl/token', {
    Type: 'client',
    Roles: [{ Name: 'devs' }],
  });
  const renamed = await put(`role/${role.ID}`, { ...role, Name: 'people' });
  assert.equal(renamed.status, 200, renamed.text);
  const self = await value<ACLTokenResponse>(made.SecretID, 'GET /v1/acl/token/self');
  assert.deepEqual(self.Roles, [{ ID: role.ID, Name: 'people' }]);
  assert.equal((await value<ACLPolicyListStub[]>(made.SecretID, 'GET /v1/acl/policies')).length, 1);
  assert.equal((await value<ACLRole[]>(made.SecretID, 'GET /v1/acl/roles')).length, 1);
  assert.equal((await ask(made.SecretID, 'GET /v1/acl/role/name/people')).status, 200);
  assert.equal((await ask(made.SecretID, 'GET /v1/acl/role/name/devs')).status, 403);
  assert.equal((await ask(root, 'GET /v1/acl/role/name/devs')).text, 'ACL role not found');
  assert.equal((await ask(root, `DELETE /v1/acl/role/${role.ID}`)).status, 200);
  assert.deepEqual(await value(made.SecretID, 'GET /v1/acl/policies'), []);
});

test('a one-time token can be exchanged for its ACL token once, before it expires', async (t) => {
  const { cluster, ask, value, token } = await aclCluster(t);
  const { SecretID: secret } = await token('dev');
  const make = async () =>
    (await value<{ OneTimeToken: { OneTimeSecretID: string } }>(secret, 'PUT /v1/acl/token/onetime'))
      .OneTimeToken.OneTimeSecretID;
  const exchange = (OneTimeSecretID: string) =>
    ask('', 'PUT /v1/acl/token/onetime/exchange', { OneTimeSecretID });
  const first = await make();
  const stored = JSON.stringify([...cluster.state.list('aclOneTimeTokens')]);
  assert.ok(!stored.includes(first) && !stored.includes(secret));
  assert.equal((await exchange(first)).json<{ Token: ACLTokenResponse }>().Token.SecretID, secret);
  const again = await exchange(first);
  assert.deepEqual([again.status, again.text], [403, 'Permission denied']);
  const late = await make();
  await cluster.clock.advance(600_000);
  assert.equal((await exchange(late)).status, 403);
  assert.equal((await exchange('')).status, 403);
  assert.equal((await ask('', 'PUT /v1/acl/token/onetime')).status, 403);
});

test('a token with an unknown policy is created with a warning', async (t) => {
  const { token } = await aclCluster(t);
  assert.match((await token('nosuch')).Warnings?.join() ?? '', /^Policy "nosuch" does not exist/);
});
