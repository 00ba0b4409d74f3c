// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiError, unlessStatus } from './api-error.ts';

test('only the listed statuses become undefined', async () => {
  assert.equal(await unlessStatus([404], Promise.reject(new ApiError(404, ''))), undefined);
  await assert.rejects(unlessStatus([404], Promise.reject(new ApiError(500, ''))), ApiError);
  assert.equal(await unlessStatus([404], Promise.resolve(3)), 3);
});
