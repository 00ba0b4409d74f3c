// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latencyP95 } from './latency.ts';

test('the 95th percentile is interpolated within its bucket', () => {
  assert.equal(latencyP95([90, 0, 0, 0, 10]), 75);
  assert.equal(latencyP95([...Array(11).fill(0), 1]), 10_000);
  assert.equal(latencyP95([0, 0]), undefined);
});
