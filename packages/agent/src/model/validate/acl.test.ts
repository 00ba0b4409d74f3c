// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACLRole, ACLToken, make } from '@serai/api';
import { maxAclLinks, validateAclRole, validateAclToken } from './acl.ts';

test('a token or a role links to at most 256 policies or roles', () => {
  const errorsOf = (length: number): string[] => {
    const names = Array.from({ length }, (_, i) => `n${i}`);
    const Roles = names.map((Name) => ({ ID: '', Name }));
    return [
      ...validateAclToken(make(ACLToken, { Type: 'client', Policies: names, Roles })),
      ...validateAclRole(make(ACLRole, { Name: 'ops', Policies: names.map((Name) => ({ Name })) })),
    ];
  };
  assert.deepEqual(errorsOf(maxAclLinks), []);
  assert.deepEqual(errorsOf(maxAclLinks + 1), [
    'more than 256 policies',
    'more than 256 roles',
    'more than 256 policies',
  ]);
});
