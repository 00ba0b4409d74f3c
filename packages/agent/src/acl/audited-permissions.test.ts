// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeAction } from './action-text.ts';
import { permissionsOfAuditLine } from './audited-permissions.ts';

const read = (capability: string, rights: string[] = [], namespace = 'prod'): unknown =>
  permissionsOfAuditLine({ Rights: rights, Capability: capability, Namespace: namespace })?.map(
    describeAction,
  );

test('the permissions that the server recorded take precedence', () => {
  const noted = 'read-job on namespace "dev"';
  assert.deepEqual(read('namespace:submit-job', [noted]), [noted]);
});

test("without recorded permissions, the operation's declared requirement is used if it is unambiguous", () => {
  assert.deepEqual(read('namespace:submit-job'), ['submit-job on namespace "prod"']);
  assert.deepEqual(read('namespace:list-jobs and read-job', [], '*'), [
    'list-jobs on any namespace',
    'read-job on any namespace',
  ]);
  assert.deepEqual(read('namespace:scale-job or submit-job'), ['scale-job on namespace "prod"']);
  assert.deepEqual(read('agent:write'), ['write on agent']);
  assert.deepEqual(read('management'), ['a management token']);
  assert.deepEqual(read('any capability on the namespace'), ['any capability on namespace "prod"']);
  assert.deepEqual(read('none'), []);
  assert.deepEqual(read('any token'), []);
  for (const unclear of ['node_pool:write', 'node:read and node_pool:read', 'what each kind needs', 'x:read'])
    assert.equal(read(unclear), undefined, unclear);
});

test('a fine-grained capability is preferred to submit-job, which the caller may not have had', () => {
  assert.deepEqual(read('namespace:submit-job or register-job'), ['register-job on namespace "prod"']);
  const capability = 'namespace:submit-job or deregister-job or purge-job';
  assert.deepEqual(read(capability), ['deregister-job on namespace "prod"']);
  const purge = permissionsOfAuditLine({ Capability: capability, Namespace: 'prod', Purge: true });
  assert.deepEqual(purge?.map(describeAction), ['purge-job on namespace "prod"']);
});

test('a change by a Git source also needs read-job', () => {
  const call = { Capability: 'namespace:submit-job or register-job', Namespace: 'prod' };
  assert.deepEqual(permissionsOfAuditLine({ ...call, Commit: '4865f39d' })?.map(describeAction), [
    'register-job on namespace "prod"',
    'read-job on namespace "prod"',
  ]);
});
