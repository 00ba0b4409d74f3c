// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstHeartbeatMs, heartbeatRetryMs, jitteredMs, retryBackoffMs } from './retry.ts';

const low = { float: () => 0 };
const high = { float: () => 0.999 };

test('a jittered delay is between its base and twice its base', () => {
  assert.equal(jitteredMs(1000, low), 1000);
  assert.ok(jitteredMs(1000, high) < 2000);
});

test('a failed heartbeat is retried soon while the TTL can still be met or was just missed', () => {
  const at = (expiresMs: number | undefined, random = high) =>
    heartbeatRetryMs({ expiresMs, nowMs: 100_000, random });
  assert.ok(at(99_000) <= 2_000, 'just missed');
  assert.ok(at(104_000) <= 4_000, 'within what is left');
  assert.equal(at(104_000, low), 1_000, 'but never at once');
  assert.ok(at(900_000) <= 30_000, 'not too long either');
  assert.ok(at(10_000) >= 1_000 && at(10_000) <= 30_000, 'missed long ago: spread out');
  assert.ok(at(undefined, low) >= 15_000, 'never had one');
});

test('the first retry is immediate, and later retries back off', () => {
  assert.deepEqual(
    [1, 2, 3, 7, 100].map((failures) => retryBackoffMs(30_000, failures)),
    [500, 1_000, 2_000, 30_000, 30_000],
  );
});

test('first heartbeats are spread over ten seconds in a large cluster, and not delayed in a small one', () => {
  assert.ok(firstHeartbeatMs(1, high) < 20);
  assert.ok(firstHeartbeatMs(100_000, high) < 10_000);
  assert.ok(firstHeartbeatMs(100_000, high) > 9_000);
});
