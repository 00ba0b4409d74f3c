// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Conditions } from './conditions.ts';

const sink = { id: 'sink', what: 'the sink rejects logs', fix: 'check its token' };

test('a condition keeps its start until it is cleared, and only changes are published', (t) => {
  let nowMs = 1;
  const conditions = new Conditions({ nowMs: () => nowMs });
  const changed = t.mock.fn();
  conditions.onChange(changed);
  conditions.raise(sink);
  nowMs = 2;
  conditions.raise(sink);
  assert.equal(changed.mock.callCount(), 1);
  conditions.raise({ ...sink, what: 'it is down' });
  assert.deepEqual(conditions.list, [
    { ...sink, what: 'it is down', kind: 'warning', command: '', sinceMs: 1 },
  ]);
  conditions.clear('sink');
  conditions.clear('sink');
  assert.deepEqual([conditions.list, changed.mock.callCount()], [[], 3]);
});

test('a condition ends with the signal that it was last raised with', () => {
  const conditions = new Conditions({ nowMs: () => 1 });
  const first = new AbortController();
  const second = new AbortController();
  conditions.raise(sink, first.signal);
  conditions.raise(sink, second.signal);
  first.abort();
  assert.equal(conditions.list.length, 1);
  second.abort();
  conditions.raise(sink, second.signal);
  assert.equal(conditions.list.length, 0);
});

// maxAgentWarnings, maxConditionLength
test('warnings are limited in number and length, and do not crowd out a failure', () => {
  const conditions = new Conditions({ nowMs: () => 1 });
  for (let i = 0; i < 60; i++) conditions.raise({ ...sink, id: `sink-${i}`, what: 'x'.repeat(600) });
  conditions.raise({ ...sink, id: 'disk', kind: 'failure' });
  const { list } = conditions;
  assert.deepEqual([list.length, list[0]?.what.length, list.at(-1)?.id], [51, 500, 'disk']);
});
