// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Variable } from '@serai/api';
import { maxLockTtlMs, maxVariableBytes, validateLock, validateVariable } from './variable.ts';

test('the keys and values of a variable are limited to 64 KiB together', () => {
  const errorsOf = (bytes: number) =>
    validateVariable(make(Variable, { Path: 'app', Items: { k: 'x'.repeat(bytes - 1) } }));
  assert.deepEqual(errorsOf(maxVariableBytes), []);
  assert.match(errorsOf(maxVariableBytes + 1).join(), /limited to 64KiB/);
});

test('the TTL and the delay of a lock are at most 24 hours', () => {
  const errorsOf = (ms: number) => validateLock({ TTL: ms * 1e6, LockDelay: ms * 1e6 });
  assert.deepEqual(errorsOf(maxLockTtlMs), []);
  assert.deepEqual(errorsOf(maxLockTtlMs + 1), [
    'the TTL of a lock must be between 10 seconds and 24 hours',
    'the delay of a lock must be between 0 and 24 hours',
  ]);
});
