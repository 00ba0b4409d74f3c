// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiError } from '@serai/api';
import { retryAfterLeaderChange } from './restore-retry.ts';

const context = {
  clock: { monotonicMs: () => 0, sleep: async (): Promise<void> => {} },
  signal: new AbortController().signal,
  ui: { warn: (): void => {} },
};
const overtaken = new ApiError(409, 'nothing was changed, try again');

/** Runs a restore that first fails with each of the errors. */
function restoreAfter(...errors: Error[]): Promise<void> {
  return retryAfterLeaderChange(context, async () => {
    const error = errors.shift();
    if (error) throw error;
  });
}

test('a restore is repeated up to four times after a leader change', async () => {
  await restoreAfter(overtaken, new ApiError(500, 'No cluster leader'), overtaken, overtaken);
  await assert.rejects(restoreAfter(overtaken, overtaken, overtaken, overtaken, overtaken), { status: 409 });
});

test('a restore that was rejected, or whose outcome is unknown, is not repeated', async () => {
  for (const error of [new ApiError(400, 'invalid snapshot'), new ApiError(500, 'EOF'), new Error('reset')])
    await assert.rejects(restoreAfter(error), error);
});
