// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { identityUri, parseIdentityUri } from './identity-uri.ts';
import { parseRoleName, roleName } from './role-name.ts';

test('role names round-trip, including regions with dots', () => {
  for (const region of ['global', 'us-west', 'eu.west']) {
    for (const role of ['server', 'client', 'cli'] as const) {
      assert.deepEqual(parseRoleName(roleName({ role, region })), { role, region });
    }
  }
});

test('only an exact role name maps to a role', () => {
  const names = [
    'server.nomad',
    'nomad',
    'server..nomad',
    'server.*.nomad',
    'Server.global.nomad',
    'server.global.nomad.',
    'server.global.nomad.example.com',
    'xserver.global.nomad',
    ' server.global.nomad',
    'server.global.consul',
    'localhost',
    '',
  ];
  for (const name of names) assert.equal(parseRoleName(name), undefined, name);
});

test('identities round-trip as URIs', () => {
  const part = fc.stringMatching(/^[A-Za-z0-9_.-]{1,40}$/);
  const identity = fc.record({
    clusterId: part,
    region: part,
    role: fc.constantFrom('server' as const, 'client' as const, 'cli' as const),
    holder: part,
  });
  fc.assert(
    fc.property(identity, (each) => assert.deepEqual(parseIdentityUri(identityUri(each)), { ...each })),
  );
});

test('a component that contains a separator never forms an identity', () => {
  const good = { clusterId: 'c', region: 'global', role: 'client', holder: 'n' } as const;
  for (const bad of ['a/b', '', 'a b', 'a,DNS:server.global.nomad', '../x', 'é', 'x'.repeat(129)]) {
    assert.throws(() => identityUri({ ...good, holder: bad }), /can't be part/);
  }
  for (const uri of [
    'serai://c/global/client',
    'serai://c/global/admin/n',
    'https://c/global/client/n',
    'serai://c/global/client/n/m',
  ]) {
    assert.equal(parseIdentityUri(uri), undefined, uri);
  }
});
