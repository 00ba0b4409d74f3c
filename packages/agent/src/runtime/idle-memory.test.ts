// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { collectGarbage, releaseMemoryWhenIdle } from './idle-memory.ts';

test('garbage is collected while the agent is idle, and only then', async () => {
  const clock = new VirtualClock();
  let part = 0.5;
  let usedMs = 0;
  let lookedMs = clock.monotonicMs();
  const calls: string[] = [];
  const timer = releaseMemoryWhenIdle({
    clock,
    cpuMs: () => {
      usedMs += part * (clock.monotonicMs() - lookedMs);
      lookedMs = clock.monotonicMs();
      return usedMs;
    },
    heapBytes: () => 0,
    collect: async () => void calls.push('collect'),
    trim: () => calls.push('trim'),
  });
  await clock.advance(30_000);
  assert.deepEqual(calls.splice(0), ['trim'], 'a busy one only gives back what is free');
  part = 0.02;
  await clock.advance(10_000);
  assert.deepEqual(calls.splice(0), ['collect', 'trim']);
  await clock.advance(600_000);
  assert.equal(calls.splice(0).filter((done) => done === 'collect').length, 4);
  await clock.advance(600_000);
  assert.ok(!calls.splice(0).includes('collect'), 'after a long rest there is nothing left to collect');
  timer.cancel();
});

test('a large heap is not collected all at once', async () => {
  const clock = new VirtualClock();
  let bytes = 2 ** 30;
  const calls: string[] = [];
  const timer = releaseMemoryWhenIdle({
    clock,
    cpuMs: () => 0,
    heapBytes: () => bytes,
    collect: async () => void calls.push('collect'),
    trim: () => {},
  });
  await clock.advance(10_000);
  assert.deepEqual(calls.splice(0), []);
  bytes = 2 ** 20;
  await clock.advance(10_000);
  assert.deepEqual(calls, ['collect']);
  timer.cancel();
});

test('a requested collection frees unreachable objects', async () => {
  const garbage = new WeakRef({});
  await new Promise((resolve) => setImmediate(resolve));
  await collectGarbage();
  assert.equal(garbage.deref(), undefined);
});
