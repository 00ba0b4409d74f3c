// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  fromFuzzyMatch,
  fromPrefixMatch,
  looksLikeId,
  looksLikeIpAddress,
  sortResults,
} from './search-results.ts';

test('pasted IDs and IP addresses are recognized by their format', () => {
  for (const id of ['05237307', '0523', '05237307-ca5c-4177-b240-7b5405ab1926'])
    assert.ok(looksLikeId(id), id);
  for (const text of ['web', 'cafe bar', '05237307x', '10.0.0.1']) assert.ok(!looksLikeId(text), text);
  for (const address of ['10.0.0.1', '10.0', '10.0.0.1:8080', 'fd00::1'])
    assert.ok(looksLikeIpAddress(address), address);
  for (const text of ['web', '10', 'a.b']) assert.ok(!looksLikeIpAddress(text), text);
});

test("a search result links to its object's page, with jobs listed first", () => {
  const alloc = fromFuzzyMatch('allocs', { ID: 'web.main[0]', Scope: ['default', '05237307'] });
  const job = fromFuzzyMatch('jobs', { ID: 'Web shop', Scope: ['prod', 'web'] });
  const task = fromFuzzyMatch('tasks', { ID: 'server', Scope: ['prod', 'web', 'main'] });
  assert.deepEqual(
    sortResults([alloc, task, job]).map(({ target }) => target),
    [
      { kind: 'job', ID: 'web', Namespace: 'prod' },
      { kind: 'job', ID: 'web', Namespace: 'prod' },
      { kind: 'alloc', id: '05237307' },
    ],
  );
  assert.equal(task.scope, 'prod / web / main');
  assert.deepEqual(fromPrefixMatch('evals', 'e1').target, { kind: 'eval', id: 'e1' });
});

test('variables with the same path in several namespaces are one result, which leads to all of them', () => {
  const variable = (ID: string) => fromFuzzyMatch('vars', { ID, Scope: null });
  const results = sortResults([variable('app/db'), variable('app/db'), variable('app/dbx')]);
  assert.deepEqual(
    results.map(({ title }) => title),
    ['app/db', 'app/dbx'],
  );
});
