// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import {
  AllocUpdateBackpressure,
  allocsPerRelease,
  maxBackpressureMs,
  releaseIntervalMs,
} from './backpressure.ts';

function setUp(isBehind: boolean) {
  const clock = new VirtualClock();
  const writes = { isBehind };
  const pacing = new AllocUpdateBackpressure({ clock, writes });
  const told: string[] = [];
  const add = (name: string, allocs: number) => {
    const client = { allocs, notify: () => void told.push(name) };
    pacing.add(client);
    return client;
  };
  return { clock, writes, pacing, told, add };
}

test('clients are notified in order, up to an allocation limit per interval', async () => {
  const { clock, told, add } = setUp(false);
  for (const name of ['a', 'b', 'c', 'd']) add(name, allocsPerRelease / 2);
  assert.deepEqual(told, ['a']);
  await clock.advance(releaseIntervalMs);
  assert.deepEqual(told, ['a', 'b', 'c']);
  await clock.advance(2 * releaseIntervalMs);
  assert.deepEqual([told.length, clock.pendingTimers], [4, 0]);
});

test('notifications are delayed while writes are backlogged, up to a maximum delay', async () => {
  const { clock, writes, pacing, told, add } = setUp(true);
  add('a', 1);
  pacing.remove(add('gone', 1));
  await clock.advance(maxBackpressureMs - releaseIntervalMs);
  add('b', 1);
  assert.deepEqual(told, []);
  await clock.advance(releaseIntervalMs);
  assert.deepEqual(told, ['a']);
  writes.isBehind = false;
  await clock.advance(releaseIntervalMs);
  assert.deepEqual(told, ['a', 'b']);
});
