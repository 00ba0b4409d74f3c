// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiError } from './api-error.ts';
import { hasApiReason } from './error-reason.ts';

test('a reason is recognized behind the prefixes of forwarding agents', () => {
  const error = new ApiError(500, 'rpc error: rpc error: No cluster leader');
  assert.equal(hasApiReason(error, 'no-leader'), true);
  assert.equal(hasApiReason(error, 'no-path-to-region'), false);
});

test('only an API response has a reason', () => {
  assert.equal(hasApiReason(new Error('No cluster leader'), 'no-leader'), false);
});
