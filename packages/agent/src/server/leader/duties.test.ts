// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger, TaskSet } from '#base';
import { VirtualClock } from '#testing';
import { Duties, type Duty } from './duties.ts';

const forever = Number.POSITIVE_INFINITY;

/** Starts one duty with an interval of a second, and records the seconds at which it runs. */
function start(work: (clock: VirtualClock) => ReturnType<Duty['run']>) {
  const clock = new VirtualClock(0);
  const runs: number[] = [];
  const run: Duty['run'] = () => {
    runs.push(clock.monotonicMs() / 1_000);
    return work(clock);
  };
  const tasks = new TaskSet(nullLogger);
  return { clock, runs, duties: new Duties([{ name: 'test', intervalMs: 1_000, run }], { clock, tasks }) };
}

test('a duty without work runs only once a minute', async () => {
  const { clock, runs } = start(() => forever);
  await clock.advance(120_000);
  assert.deepEqual(runs, [1, 60, 120]);
});

test('a duty runs once per interval, however often it is woken', async () => {
  const { clock, runs, duties } = start(() => forever);
  await clock.advance(10_000);
  for (let i = 0; i < 20; i++) {
    duties.wake();
    await clock.advance(100);
  }
  await clock.advance(10_000);
  assert.deepEqual(runs, [1, 11, 12]);
});

test('a duty runs in the first interval after its deadline', async () => {
  const { clock, runs } = start((time) =>
    time.monotonicMs() < 7_500 ? 7_500 - time.monotonicMs() : forever,
  );
  await clock.advance(20_000);
  assert.deepEqual(runs, [1, 7, 8]);
});

test('a wake-up during a run causes another run after it', async () => {
  const { clock, runs, duties } = start((time) => time.sleep(2_500).then(() => forever));
  await clock.advance(1_500);
  duties.wake();
  await clock.advance(20_000);
  assert.deepEqual(runs, [1, 4]);
});

test('a failed run is repeated until the duties are canceled', async () => {
  const { clock, runs, duties } = start(() => Promise.reject(new Error('broken')));
  await clock.advance(3_000);
  duties.cancel();
  duties.wake();
  assert.deepEqual([runs, clock.pendingTimers], [[1, 2, 3], 0]);
});
