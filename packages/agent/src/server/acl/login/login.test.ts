// SPDX-License-Identifier: MPL-2.0
// Tests login with a token that a third party signed: what must match, and what the login grants.

import assert from 'node:assert/strict';
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import type { ACLAuthMethodResponse, ACLTokenResponse } from '@serai/api';
import { SignJWT } from 'jose';
import { type AclCluster, aclCluster, RecordedEvidence, VirtualClock } from '#testing';

const keys = generateKeyPairSync('ed25519');
const others = generateKeyPairSync('ed25519');
const pem = keys.publicKey.export({ type: 'spki', format: 'pem' }).toString();

const config = {
  JWTValidationPubKeys: [pem],
  BoundIssuer: ['https://ci.example.com'],
  BoundAudiences: ['serai'],
  ClaimMappings: { project: 'project', '/user/login': 'login' },
  ListClaimMappings: { groups: 'groups' },
};
const method = { Name: 'ci', Type: 'JWT', TokenLocality: 'local', MaxTokenTTL: '30m', Config: config };

interface Made {
  readonly claims?: Readonly<Record<string, unknown>>;
  readonly key?: KeyObject;
  readonly header?: { alg: string; kid?: string };
}

async function setUp(t: TestContext, more: object = {}) {
  const serverEvidence = new RecordedEvidence(new VirtualClock());
  const cluster = { ...(await aclCluster(t, { dependencies: { serverEvidence } })), serverEvidence };
  const { ask, value, root } = cluster;
  for (const Name of ['deploy', 'read']) {
    await value(root, `PUT /v1/acl/policy/${Name}`, { Name, Rules: 'namespace "a" { policy = "read" }' });
  }
  await value(root, 'PUT /v1/acl/auth-method', { ...method, ...more });
  const rule = (fields: object) =>
    ask(root, 'PUT /v1/acl/binding-rule', { AuthMethod: 'ci', BindType: 'policy', ...fields });
  const token = ({ claims = {}, key = keys.privateKey, header = { alg: 'EdDSA' } }: Made = {}) => {
    const now = Math.floor(cluster.cluster.clock.nowMs() / 1000);
    const all = {
      iss: 'https://ci.example.com',
      aud: 'serai',
      sub: 'x',
      exp: now + 300,
      iat: now,
      ...claims,
    };
    return new SignJWT(all).setProtectedHeader(header).sign(key);
  };
  const login = (LoginToken: string) => ask('', 'PUT /v1/acl/login', { AuthMethodName: 'ci', LoginToken });
  return { ...cluster, rule, token, login };
}

test('a login returns an expiring token with the grants of the matching binding rules', async (t) => {
  const { rule, token, login } = await setUp(t);
  await rule({ BindName: 'read' });
  await rule({ BindName: 'deploy', Selector: '"admins" in list.groups and value.login == anna' });
  await rule({ BindName: 'gone' });
  const plain = (await login(await token())).json<ACLTokenResponse>();
  assert.deepEqual(
    [plain.Name, plain.Type, plain.Policies, plain.Global, plain.ExpirationTTL],
    ['JWT-ci', 'client', ['read'], false, '30m0s'],
  );
  const claims = { groups: ['admins'], user: { login: 'anna' } };
  const admin = (await login(await token({ claims }))).json<ACLTokenResponse>();
  assert.deepEqual(admin.Policies?.toSorted(), ['deploy', 'read']);
  await rule({ BindType: 'management', Selector: 'value.project == "infra"' });
  const boss = (await login(await token({ claims: { project: 'infra' } }))).json<ACLTokenResponse>();
  assert.deepEqual([boss.Type, boss.Policies], ['management', []]);
});

test('an invalid login is rejected', async (t) => {
  const { rule, token, login, cluster } = await setUp(t);
  await rule({ BindName: 'read' });
  const now = Math.floor(cluster.clock.nowMs() / 1000);
  const unsigned = `${Buffer.from('{"alg":"none"}').toString('base64url')}.${(await token()).split('.')[1]}.`;
  const secret = Buffer.from(pem);
  const symmetric = await new SignJWT({ iss: 'https://ci.example.com', aud: 'serai', exp: now + 300 })
    .setProtectedHeader({ alg: 'HS256' })
    .sign(secret);
  const wrong: Readonly<Record<string, [string, RegExp]>> = {
    'no token': ['x', /unable to validate provided token/],
    'no signature': [unsigned, /algorithm "none" is not allowed/],
    'the public key as a password': [symmetric, /algorithm "HS256" is not allowed/],
    'another key': [await token({ key: others.privateKey }), /signature/],
    'another issuer': [await token({ claims: { iss: 'https://evil.example.com' } }), /issuer/],
    'another audience': [await token({ claims: { aud: ['vault', 'serai2'] } }), /audience/],
    expired: [await token({ claims: { exp: now - 60 } }), /expired/],
    'for ever': [await token({ claims: { exp: undefined } }), /never expires/],
    'not yet': [await token({ claims: { nbf: now + 61 } }), /not valid yet/],
    'too long': [`a.${'b'.repeat(40_000)}.c`, /too long/],
  };
  for (const [what, [text, reason]] of Object.entries(wrong)) {
    const answer = await login(text);
    assert.equal(answer.status, 401, `${what}: ${answer.text}`);
    assert.match(answer.text, reason, what);
  }
  assert.equal((await login(await token({ claims: { exp: now - 59 } }))).status, 200, 'clocks differ');
  assert.equal(cluster.state.count('aclTokens'), 2);
});

test('claim values are used literally, never as patterns or expressions', async (t) => {
  const { rule, token, login, value, root, serverEvidence } = await setUp(t);
  await value(root, 'PUT /v1/acl/policy/team-a', { Name: 'team-a', Rules: '' });
  assert.equal((await rule({ BindName: 'team-${value.project}' })).status, 200);
  const as = async (project: unknown) => {
    const answer = await login(await token({ claims: { project } }));
    return answer.status === 200 ? answer.json<ACLTokenResponse>().Policies : answer.text;
  };
  const none = 'no role or policy bindings matched';
  assert.deepEqual(await as('A'), ['team-a']);
  for (const project of ['b', '', 'a*', '${value.login}', ['a'], { a: 1 }, undefined]) {
    assert.equal(await as(project), none, JSON.stringify(project));
  }
  assert.equal(serverEvidence.events.at(-1)?.DeniedBy, 'no binding rule of ci matches x');
  for (const BindName of ['${list.groups}', '${value.a', '${file("/etc/passwd")}']) {
    assert.match((await rule({ BindName })).text, /bind name is invalid/, BindName);
  }
  assert.match((await rule({ BindName: 'x', Selector: 'value.a ==' })).text, /selector is invalid/);
  assert.match((await rule({ BindName: 'x', BindType: 'god' })).text, /unsupported bind type: "god"/);
});

test('signing keys are fetched from a JWKS URL, and new keys are picked up', async (t) => {
  let set: object[] = [];
  let asked = 0;
  const server = createServer((_, response) => {
    asked += 1;
    response.end(JSON.stringify({ keys: set }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  const JWKSURL = `http://127.0.0.1:${(server.address() as AddressInfo).port}/keys`;
  const { rule, token, login, cluster } = await setUp(t, {
    Config: { ...config, JWTValidationPubKeys: null, JWKSURL },
  });
  await rule({ BindName: 'read' });
  const jwk = (key: KeyObject, kid: string) => ({ ...key.export({ format: 'jwk' }), kid, use: 'sig' });
  set = [jwk(keys.publicKey, 'k1')];
  const signed = (kid: string, key = keys.privateKey) => token({ key, header: { alg: 'EdDSA', kid } });
  assert.equal((await login(await signed('k1'))).status, 200);
  assert.equal((await login(await signed('k1'))).status, 200);
  assert.equal(asked, 1, 'kept');
  set = [jwk(keys.publicKey, 'k1'), jwk(others.publicKey, 'k2')];
  assert.equal((await login(await signed('k2', others.privateKey))).status, 401, 'not asked at every guess');
  assert.equal(asked, 1);
  await cluster.clock.advance(30_000);
  assert.equal((await login(await signed('k2', others.privateKey))).status, 200);
  assert.equal((await login(await signed('k1', others.privateKey))).status, 401);
});

test('an auth method that would let anyone log in is rejected', async (t) => {
  const { ask, value, root } = await aclCluster(t);
  const put = async (fields: object, more: object = {}) =>
    (await ask(root, 'PUT /v1/acl/auth-method', { ...method, ...more, Config: { ...config, ...fields } }))
      .text;
  assert.match(await put({ BoundAudiences: [] }), /missing BoundAudiences/);
  assert.match(await put({ BoundIssuer: null }), /missing BoundIssuer/);
  assert.match(await put({ JWTValidationPubKeys: null }), /required to verify signatures/);
  assert.match(await put({ JWTValidationPubKeys: ['x'] }), /entry 1 is not a PEM-encoded public key/);
  assert.match(await put({ SigningAlgs: ['HS256'] }), /"HS256" is none of/);
  assert.match(await put({ JWKSURL: 'http://example.com/keys' }), /must begin with https/);
  assert.match(await put({}, { MaxTokenTTL: '1s' }), /invalid MaxTokenTTL value '1s'/);
  assert.match(await put({}, { TokenLocality: 'x', Type: 'jwt' }), /invalid token locality 'x'/);
  assert.match(await put({}, { Type: 'OIDC' }), /missing OIDCDiscoveryURL/);
  assert.equal((await ask(root, 'GET /v1/acl/auth-method/ci')).status, 404);
  await value(root, 'PUT /v1/acl/auth-method', { ...method, Default: true });
  assert.match(await put({}, { Name: 'two', Default: true }), /default method already exists: ci/);
  assert.equal((await ask('', 'GET /v1/acl/auth-methods')).status, 200, 'seen before the login');
  assert.equal((await ask('', 'GET /v1/acl/auth-method/ci')).status, 403);
  const unknown = await ask('', 'PUT /v1/acl/login', { AuthMethodName: 'no', LoginToken: 'x' });
  assert.deepEqual([unknown.status, unknown.text], [400, 'auth-method "no" not found']);
});

test('the examples are valid', async (t) => {
  const { value, root } = await aclCluster(t);
  for (const [file, Type] of [
    ['oidc', 'OIDC'],
    ['github-actions', 'JWT'],
  ]) {
    const path = new URL(`../../../../../../examples/acl/${file}.json`, import.meta.url);
    const Config: unknown = JSON.parse(await readFile(path, 'utf8'));
    await value(root, 'PUT /v1/acl/auth-method', { ...method, Name: file, Type, Config });
  }
});

test("an auth method's client secret is encrypted and never returned", async (t) => {
  const { cluster, value, root }: AclCluster = await aclCluster(t);
  const oidc = {
    ...method,
    Type: 'OIDC',
    Config: {
      OIDCDiscoveryURL: 'https://id.example.com',
      OIDCClientID: 'serai',
      OIDCClientSecret: 'canary',
      AllowedRedirectURIs: ['http://localhost:4649/oidc/callback'],
    },
  };
  const made = await value<ACLAuthMethodResponse>(root, 'PUT /v1/acl/auth-method', oidc);
  assert.equal(made.Config?.OIDCClientSecret, '');
  const stored = () => cluster.state.get('aclAuthMethods', 'ci')?.Config?.OIDCClientSecret ?? '';
  const before = stored();
  assert.match(before, /^serai-sealed-/);
  await value(root, 'PUT /v1/acl/auth-method/ci', { ...made, MaxTokenTTL: '1h' });
  assert.equal(stored(), before, 'what nobody is shown is not lost by a change');
});

test('a login token is revoked with its user, with a binding rule that it matched, and with its auth method', async (t) => {
  const { rule, token, login, ask, root } = await setUp(t);
  await rule({ BindName: 'read' });
  const { ID } = (await rule({ BindName: 'deploy', Selector: '"admins" in list.groups' })).json<{
    ID: string;
  }>();
  const secrets: string[] = [];
  for (const claims of [{ email: 'anna@example.com' }, { groups: ['admins'] }, {}])
    secrets.push((await login(await token({ claims }))).json<ACLTokenResponse>().SecretID);
  const paths = ['tokens?user=anna@example.com', `binding-rule/${ID}`, 'auth-method/ci'];
  for (const [at, path] of paths.entries()) {
    assert.equal((await ask(root, `DELETE /v1/acl/${path}`)).status, 200);
    for (const [other, secret] of secrets.entries())
      assert.equal((await ask(secret, 'GET /v1/acl/policies')).status, other <= at ? 403 : 200, path);
  }
});
