// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Issue, isSuppressed } from './issue.ts';

const kinds = ['job-down', 'name-down', 'requests-failing', 'deployment-unhealthy', 'route-down'] as const;

/** Returns the kinds of issues about the service `web` that one other issue of its job suppresses. */
function suppressedBy(cause: Partial<Issue>): string[] {
  const texts = { id: 'shop', name: 'shop', what: '', why: '', next: '' };
  const issue: Issue = {
    kind: 'check-failing',
    severity: 'high',
    object: 'job',
    sinceMs: 0,
    ...texts,
    ...cause,
  };
  return kinds.filter((kind) => isSuppressed({ kind, service: 'web' }, [issue]));
}

test('an outage suppresses its effects on the same service, and nothing about another', () => {
  assert.deepEqual(suppressedBy({ service: 'web' }), ['job-down', 'name-down', 'requests-failing']);
  assert.deepEqual(suppressedBy({ service: 'app', group: 'web' }), ['name-down', 'requests-failing']);
  assert.deepEqual(suppressedBy({}), ['job-down', 'name-down']);
  assert.deepEqual(suppressedBy({ service: 'db', group: 'db' }), []);
  assert.deepEqual(suppressedBy({ service: 'web', severity: 'medium' }), []);
});

test('a failed deployment explains only that nothing runs, and any crash explains an unhealthy one', () => {
  assert.deepEqual(suppressedBy({ kind: 'deployment-failed' }), ['job-down']);
  assert.deepEqual(suppressedBy({ kind: 'task-crashing', service: 'db', severity: 'medium' }), [
    'deployment-unhealthy',
  ]);
});
