// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Backoff, backoffMs, jitteredBackoffMs } from './backoff.ts';

test('the delay grows by the factor from the minimum to the maximum', () => {
  const rows: [Backoff, number[]][] = [
    [{ minMs: 250, maxMs: 1_500 }, [250, 500, 1_000, 1_500, 1_500]],
    [{ minMs: 64, maxMs: 150, factor: 1.25 }, [64, 80, 100, 125, 150]],
    [{ minMs: 1_000, maxMs: 300 }, [300, 300, 300, 300, 300]],
    [{ minMs: 0, maxMs: 300 }, [0, 0, 0, 0, 0]],
  ];
  for (const [backoff, expected] of rows) {
    const delays = [0, 1, 2, 3, 5_000].map((retry) => backoffMs(backoff, retry));
    assert.deepEqual(delays, expected);
  }
});

test('jitter multiplies the delay after the maximum is applied', () => {
  const backoff = { minMs: 100, maxMs: 1_000, jitter: [0.5, 1.5] } as const;
  assert.equal(jitteredBackoffMs(backoff, 1, 0), 100);
  assert.equal(jitteredBackoffMs(backoff, 1, 0.5), 200);
  assert.equal(jitteredBackoffMs(backoff, 9, 0.75), 1_250);
});
