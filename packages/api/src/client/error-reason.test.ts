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

test("Serai's own errors are told apart by their reason code, not by their text", () => {
  const text = 'cli laptop was revoked; use another label';
  assert.equal(hasApiReason(new ApiError(403, text), 'label-revoked'), false);
  const coded = new ApiError(403, text, '', 'secret-in-use');
  assert.equal(hasApiReason(coded, 'label-revoked'), false);
  assert.equal(hasApiReason(coded, 'secret-in-use'), true);
});
