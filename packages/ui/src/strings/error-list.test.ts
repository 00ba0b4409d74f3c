// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readableErrors } from './error-list.ts';

test('a list of errors loses its count and bullets, and nothing else', () => {
  const nested =
    '1 error occurred:\n\t* Task group a validation failed: 2 errors occurred:\n\t\t* Missing tasks\n\t\t* Bad count\n\n';
  assert.equal(readableErrors(nested), 'Task group a validation failed: Missing tasks. Bad count');
  assert.equal(readableErrors('a\n\t* b'), 'a\n\t* b');
});
