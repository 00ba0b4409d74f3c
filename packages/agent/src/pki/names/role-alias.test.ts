// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { parseAliasName, parseRoleName, roleOf } from './role-name.ts';

const alias = { domain: 'nomad.example.com', region: 'global' };

test('names in the alias domain map to a role in its region, and other names map to none', () => {
  assert.deepEqual(roleOf('client.nomad.example.com', alias), { role: 'client', region: 'global' });
  assert.deepEqual(roleOf('server.eu.nomad', alias), { role: 'server', region: 'eu' });
  const others = [
    'client.example.com',
    'client.nomad.example.com.',
    'x.client.nomad.example.com',
    'localhost',
  ];
  for (const name of [...others, 'Client.nomad.example.com', 'client.nomad.example.org'])
    assert.equal(roleOf(name, alias), undefined, name);
});

test('without an alias, no name under a custom domain maps to a role', () => {
  const label = fc.stringMatching(/^[a-z*][a-z0-9]{0,5}$/);
  const names = fc.array(label, { minLength: 1, maxLength: 5 }).map((labels) => labels.join('.'));
  fc.assert(
    fc.property(names, (rest) => {
      for (const name of [rest, `server.${rest}`, `client.${rest}`]) {
        assert.deepEqual(roleOf(name, undefined), parseRoleName(name));
        // A name is never both a role name and an alias.
        if (parseRoleName(name)) assert.equal(parseAliasName(name), undefined);
      }
    }),
  );
});
