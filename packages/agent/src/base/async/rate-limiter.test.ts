// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { maxRateBuckets, RateLimiter } from './rate-limiter.ts';

test('a caller can burst ten seconds of its rate, and is then limited to the refill rate', async () => {
  const clock = new VirtualClock();
  const limiter = new RateLimiter(10, { clock });
  for (let i = 0; i < 100; i++) assert.equal(limiter.take('a', 1), 0);
  assert.equal(limiter.take('a', 5), 500);
  assert.equal(limiter.take('b', 5), 0, 'others are not touched');
  await clock.advance(500);
  assert.equal(limiter.take('a', 5), 0);
  assert.equal(limiter.take('a', 1), 100);
});

test('a request that costs more than the bucket size is allowed once the bucket is full', async () => {
  const clock = new VirtualClock();
  const limiter = new RateLimiter(1, { clock });
  assert.equal(limiter.take('a', 50), 0);
  assert.equal(limiter.take('a', 50), 10_000);
});

test('no rate means no limit, and callers are evicted to bound memory', async () => {
  const clock = new VirtualClock();
  const open = new RateLimiter(0, { clock });
  assert.equal(open.take('a', 1e9), 0);
  const limiter = new RateLimiter(1, { clock });
  limiter.take('first', 10);
  for (let i = 0; i < maxRateBuckets; i++) limiter.take(`${i}`, 10);
  assert.equal(limiter.take('first', 10), 0, 'it was forgotten');
  assert.ok(limiter.take(`${maxRateBuckets - 1}`, 10) > 0);
});
