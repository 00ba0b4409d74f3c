// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findPage } from './router.ts';

const pages = [
  '',
  'jobs',
  'jobs/run',
  'jobs/:job*@:namespace',
  'jobs/:job*@:namespace/:view',
  'jobs/:job*',
].map((path) => ({ path }));
const found = (path: string): unknown => {
  const match = findPage(pages, path);
  return match && [match.page.path, match.params];
};

test('a URL resolves to its page, with human-readable IDs', () => {
  assert.deepEqual(found(''), ['', {}]);
  assert.deepEqual(found('jobs/run'), ['jobs/run', {}]);
  assert.deepEqual(found('jobs/run@default'), [
    'jobs/:job*@:namespace',
    { job: 'run', namespace: 'default' },
  ]);
  assert.deepEqual(found('jobs/a/b@x@default/versions'), [
    'jobs/:job*@:namespace/:view',
    { job: 'a/b@x', namespace: 'default', view: 'versions' },
  ]);
  assert.deepEqual(found('jobs/a%2Fb%20%25@default'), [
    'jobs/:job*@:namespace',
    { job: 'a/b %', namespace: 'default' },
  ]);
  assert.deepEqual(found('jobs/old'), ['jobs/:job*', { job: 'old' }]);
  assert.equal(found('nowhere'), undefined);
});

test('invalid percent-encoding is left unchanged', () => {
  assert.deepEqual(found('jobs/50%@default'), [
    'jobs/:job*@:namespace',
    { job: '50%', namespace: 'default' },
  ]);
});
