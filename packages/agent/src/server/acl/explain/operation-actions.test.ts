// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allRoutes, needsOf } from '@serai/api';
import { describeAction } from '#acl';
import { operationOfRoute } from '#audit';
import { actionsForOperation, type RequiredActions } from './operation-actions.ts';

function textOf(need: RequiredActions): string {
  if (need === undefined) return 'any token';
  if ('on' in need) return describeAction(need);
  return 'allOf' in need ? need.allOf.map(textOf).join(' and ') : need.anyOf.map(textOf).join(' or ');
}
const needs = (text: string): string | undefined => {
  const found = actionsForOperation(text, 'default');
  return found && textOf(found.need);
};

test('operation names from the audit log resolve to their required permissions', () => {
  assert.equal(
    needs('job.register'),
    'submit-job on namespace "default" or register-job on namespace "default"',
  );
  assert.equal(
    needs('job.register on namespace prod'),
    'submit-job on namespace "prod" or register-job on namespace "prod"',
  );
  assert.equal(needs('job.parse'), 'parse-job on namespace "default" or submit-job on namespace "default"');
  assert.equal(
    needs('scaling.scale-job on namespace x'),
    'scale-job on namespace "x" or submit-job on namespace "x"',
  );
  assert.equal(needs('token.create'), 'a management token');
  assert.equal(needs('node.drain'), 'write on node');
  assert.equal(needs('variable.put'), 'write on any variable of namespace "default"');
  assert.equal(
    needs('variable.put on variable "app/db" of namespace x'),
    'write on variable "app/db" of namespace "x"',
  );
  assert.equal(needs('variable.delete'), 'destroy on any variable of namespace "default"');
  assert.equal(needs('scaling.policies')?.split(' ')[0], 'list-scaling-policies');
  assert.equal(needs('node-pool.put on node pool gpu'), 'write on node pool "gpu"');
  assert.equal(needs('submit-job on namespace a.b'), undefined);
});

test('each HTTP API operation is explained, or returns an error that says what to query instead', () => {
  for (const route of allRoutes) {
    const { operation } = operationOfRoute(route);
    if (needsOf(route) === 'by_operation') assert.throws(() => needs(operation), /kind of operation/);
    else if (needsOf(route) === 'by_kind') assert.throws(() => needs(operation), /list operation/);
    else if (needsOf(route) === 'any_token') assert.throws(() => needs(operation), /any ACL token/);
    else assert.notEqual(needs(`${operation} on node pool x`), undefined, operation);
  }
});

test('an unknown or malformed operation returns a descriptive error', () => {
  assert.throws(() => needs('job.fly'), /no operation "job\.fly"/);
  assert.throws(() => needs('job.register in prod'), /"in prod" after job\.register/);
  assert.throws(() => needs('node-pool.put'), /write "node-pool\.put on node pool <name>"/);
});
