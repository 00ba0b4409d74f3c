// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { Ticker } from './ticker.ts';

test('a ticker runs from a wake-up until its work is done, and never after it is canceled', async () => {
  const clock = new VirtualClock();
  let ticks = 0;
  const ticker = new Ticker(clock, 1_000, () => ++ticks % 3 !== 0);
  await clock.advance(10_000);
  assert.equal(ticks, 0);

  ticker.wake();
  await clock.advance(999);
  ticker.wake();
  await clock.advance(1);
  assert.equal(ticks, 1);
  await clock.advance(10_000);
  assert.equal(ticks, 3);

  ticker.wake();
  await clock.advance(1_000);
  ticker.cancel();
  ticker.wake();
  await clock.advance(10_000);
  assert.equal(ticks, 4);
});
