// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { giveMemoryBackAtRest } from './memory-at-rest.ts';

test('memory counts more than speed while the agent rests, and only then', async () => {
  const clock = new VirtualClock();
  let part = 0.5;
  let usedMs = 0;
  let lookedMs = clock.monotonicMs();
  const flags: string[] = [];
  const timer = giveMemoryBackAtRest({
    clock,
    cpuMs: () => {
      usedMs += part * (clock.monotonicMs() - lookedMs);
      lookedMs = clock.monotonicMs();
      return usedMs;
    },
    setFlag: (flag) => flags.push(flag),
    heapBytes: () => 0,
    collect: () => flags.push('collect'),
    trim: () => flags.push('trim'),
  });
  await clock.advance(30_000);
  assert.deepEqual(flags.splice(0), ['trim'], 'a busy one only gives back what is free');
  part = 0.02;
  await clock.advance(10_000);
  assert.deepEqual(flags.splice(0), ['--optimize-for-size', 'collect', 'trim']);
  await clock.advance(600_000);
  assert.equal(flags.splice(0).filter((done) => done === 'collect').length, 4);
  await clock.advance(600_000);
  assert.ok(!flags.splice(0).includes('collect'), 'after a long rest there is nothing left to collect');
  part = 0.3;
  await clock.advance(5_000);
  assert.deepEqual(flags, ['--no-optimize-for-size']);
  timer.cancel();
});

test('a large heap is not collected at one go', async () => {
  const clock = new VirtualClock();
  let bytes = 2 ** 30;
  const flags: string[] = [];
  const timer = giveMemoryBackAtRest({
    clock,
    cpuMs: () => 0,
    heapBytes: () => bytes,
    setFlag: (flag) => flags.push(flag),
    collect: () => flags.push('collect'),
    trim: () => {},
  });
  await clock.advance(10_000);
  assert.deepEqual(flags.splice(0), ['--optimize-for-size']);
  bytes = 2 ** 20;
  await clock.advance(10_000);
  assert.deepEqual(flags, ['collect']);
  timer.cancel();
});
