// SPDX-License-Identifier: MPL-2.0
// Auth methods are created once, in the authoritative region, and work in every region.

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import {
  ACL_Bootstrap,
  ACL_DeleteAuthMethods,
  ACL_ListPolicies,
  ACL_Login,
  ACL_UpsertAuthMethods,
  ACL_UpsertBindingRules,
  ACLAuthMethod,
  ACLAuthMethodConfig,
  ACLBindingRule,
  make,
} from '@serai/api';
import { SignJWT } from 'jose';
import { Secret } from '#base';
import { noAcls } from '#server';
import { eventually, type GroupServer, ServerGroup } from '#testing';

const { publicKey, privateKey } = generateKeyPairSync('ed25519');
const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
const loginToken = (): Promise<string> =>
  new SignJWT({})
    .setProtectedHeader({ alg: 'EdDSA' })
    .setIssuer('ci')
    .setAudience('serai')
    .setExpirationTime('5m')
    .sign(privateKey);

const common = { MaxTokenTTL: 1800e9, TokenLocality: 'local' };
const jwt = (Name: string, TokenLocality: string): ACLAuthMethod =>
  make(ACLAuthMethod, {
    ...common,
    Name,
    Type: 'JWT',
    TokenLocality,
    Config: make(ACLAuthMethodConfig, {
      JWTValidationPubKeys: [pem],
      BoundIssuer: ['ci'],
      BoundAudiences: ['serai'],
    }),
  });
const oidc = (OIDCClientSecret: string): ACLAuthMethod =>
  make(ACLAuthMethod, {
    ...common,
    Name: 'sso',
    Type: 'OIDC',
    Config: make(ACLAuthMethodConfig, {
      OIDCDiscoveryURL: 'https://sso.example.com',
      OIDCClientID: 'serai',
      OIDCClientSecret,
      AllowedRedirectURIs: ['http://localhost:4649/oidc/callback'],
    }),
  });

interface Region {
  readonly group: ServerGroup;
  readonly server: GroupServer;
}

async function twoRegions(t: TestContext): Promise<{ east: Region; west: Region; AuthToken: string }> {
  const enabled = { ...noAcls, enabled: true };
  const east = await ServerGroup.start(t, 1, { region: 'east', acl: enabled });
  const [first] = east.servers;
  assert.ok(first);
  const { Tokens } = await east.call(first, ACL_Bootstrap);
  const AuthToken = Tokens?.[0]?.SecretID ?? '';
  const acl = { ...enabled, authoritativeRegion: 'east', replicationToken: new Secret(AuthToken) };
  const west = new ServerGroup({ region: 'west', acl });
  t.after(() => west[Symbol.asyncDispose]());
  west.foreign.push(east.peer(first));
  const server = await west.add();
  return { east: { group: east, server: first }, west: { group: west, server }, AuthToken };
}

const stateOf = ({ server }: Region) => server.server.context.store.snapshot();

test('a user who can log in to one region can log in to all', async (t) => {
  const { east, west, AuthToken } = await twoRegions(t);
  const { group, server } = west;
  const AuthMethods = [jwt('here', 'local'), jwt('everywhere', 'global')];
  await eventually(
    () => group.call(server, ACL_UpsertAuthMethods, { AuthToken, AuthMethods }).then(Boolean, () => false),
    'the token counts in the other region',
  );
  const ACLBindingRules = AuthMethods.map(({ Name }) =>
    make(ACLBindingRule, { AuthMethod: Name, BindType: 'management' }),
  );
  await group.call(server, ACL_UpsertBindingRules, { AuthToken, ACLBindingRules });
  assert.equal(stateOf(east).count('aclBindingRules'), 2, 'written where they belong');
  await eventually(() => stateOf(west).count('aclBindingRules') === 2, 'the rules have come back');

  const logIn = async (AuthMethodName: string): Promise<string> =>
    (await group.call(server, ACL_Login, { AuthMethodName, LoginToken: await loginToken() })).ACLToken
      ?.SecretID ?? '';
  const works = (region: Region, token: string): Promise<boolean> =>
    region.group.call(region.server, ACL_ListPolicies, { AuthToken: token }).then(Boolean, () => false);
  const local = await logIn('here');
  assert.deepEqual([await works(west, local), await works(east, local)], [true, false]);
  const global = await logIn('everywhere');
  assert.equal(await works(east, global), true);
  await eventually(() => works(west, global), 'the token has come here, too');

  await group.call(server, ACL_DeleteAuthMethods, { AuthToken, Names: ['here'] });
  await eventually(() => stateOf(west).count('aclAuthMethods') === 1, 'the method is gone everywhere');
  await assert.rejects(logIn('here'), /auth-method "here" not found/);
});

test('each region encrypts the OIDC client secret with its own key and picks up changes to it', async (t) => {
  const { east, west, AuthToken } = await twoRegions(t);
  const sealed = (region: Region): string =>
    stateOf(region).get('aclAuthMethods', 'sso')?.Config?.OIDCClientSecret ?? '';
  const opened = (region: Region): string =>
    region.server.server.context.keyring.open(sealed(region), 'OIDC client secret of sso');
  const set = (secret: string) =>
    east.group.call(east.server, ACL_UpsertAuthMethods, { AuthToken, AuthMethods: [oidc(secret)] });
  await set('first-secret');
  await eventually(() => sealed(west) !== '' && opened(west) === 'first-secret', 'the secret came');
  assert.notEqual(sealed(west), sealed(east));
  assert.throws(() => east.server.server.context.keyring.open(sealed(west), 'OIDC client secret of sso'));
  // Replicating an unchanged auth method again doesn't modify it.
  const before = sealed(west);
  await east.group.call(east.server, ACL_UpsertAuthMethods, { AuthToken, AuthMethods: [jwt('ci', 'local')] });
  await eventually(() => stateOf(west).count('aclAuthMethods') === 2, 'another method came');
  assert.equal(sealed(west), before);
  await set('second-secret');
  await eventually(() => opened(west) === 'second-secret', 'the new secret came');
});
