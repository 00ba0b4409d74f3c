// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { steerHeapGrowth } from './heap-growth.ts';

test('a large heap may grow further, and does so in blocks; a small one does neither', async () => {
  const clock = new VirtualClock();
  let bytes = 2 ** 27;
  const done: string[] = [];
  const timer = steerHeapGrowth({
    clock,
    heapBytes: () => bytes,
    setFlag: (flag) => done.push(flag),
    useBlocks: () => done.push('blocks'),
  });
  await clock.advance(60_000);
  assert.deepEqual(done.splice(0), ['--heap-growing-percent=75']);
  bytes = 2 ** 30;
  await clock.advance(60_000);
  assert.deepEqual(done.splice(0), ['--heap-growing-percent=200', 'blocks']);
  bytes = 2 ** 20;
  await clock.advance(60_000);
  assert.deepEqual(done, ['--heap-growing-percent=75']);
  timer.cancel();
});
