// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blockedTasksAdvice } from './client.ts';

test('tasks that stay are named with the commands that move them', () => {
  const [a, b] = ['aaaaaaaa-1', 'bbbbbbbb-2'].map((allocId) => ({ allocId }));
  assert.ok(a && b);
  const text = blockedTasksAdvice([a, a, b], 9);
  assert.match(text, /3 of 9 tasks cannot be migrated/);
  assert.deepEqual(text.match(/^ {2}serai .*$/gm), [
    '  serai node eligibility -disable -self',
    '  serai alloc stop aaaaaaaa',
    '  serai alloc stop bbbbbbbb',
  ]);
  assert.match(text, /node drain -enable -self/);
});
