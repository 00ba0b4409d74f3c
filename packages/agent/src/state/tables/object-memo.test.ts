// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ObjectMemo } from './object-memo.ts';

test('the value for an object is computed once, until many other objects evict it', () => {
  let made = 0;
  const recent = new ObjectMemo(() => ++made);
  const first = {};
  assert.deepEqual([recent.of(first), recent.of({}), recent.of(first)], [1, 2, 1]);
  for (let i = 0; i < 2_000; i++) recent.of({});
  assert.equal(recent.of(first), 2_003);
});
