// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { operationName } from './operation.ts';

test('an operation has the same name over HTTP and RPC', () => {
  for (const [route, method] of [
    ['jobs.register', 'Job.Register'],
    ['jobs.deregister', 'Job.Deregister'],
    ['acl-tokens.delete', 'ACL.DeleteTokens'],
    ['acl-policies.put', 'ACL.UpsertPolicies'],
    ['variables.put', 'Variables.Apply'],
  ] as const)
    assert.equal(operationName(route), operationName(method), route);
});

test("operation names match the guides, and every route's name has the form noun.verb", () => {
  assert.equal(operationName(routes.jobs.register.name), 'job.register');
  assert.equal(operationName('acl-tokens.create'), 'token.create');
  const names = Object.values(routes).flatMap((group) =>
    Object.values(group).map(({ name }: { readonly name: string }) => operationName(name)),
  );
  assert.ok(names.length > 100);
  assert.deepEqual(
    names.filter((name) => !/^[a-z][a-z-]*\.[a-z][a-z-]*$/.test(name)),
    [],
  );
});
