// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { StoppableClock } from './stoppable-clock.ts';

test('no timer fires after the stop, whenever it was set', async () => {
  const time = new VirtualClock();
  const clock = new StoppableClock(time);
  const calls: string[] = [];
  const setAll = (): void => {
    clock.every(10, () => calls.push('every'));
    clock.every(10, () => calls.push('canceled')).cancel();
    clock.after(5, () => calls.push('early'));
    clock.after(50, () => calls.push('late'));
    void clock.sleep(50).then(() => calls.push('slept'));
  };
  setAll();
  await time.advance(25);
  assert.deepEqual(calls.splice(0), ['early', 'every', 'every']);
  clock.stop();
  setAll();
  await time.advance(1_000);
  assert.deepEqual(calls, []);
  assert.equal(clock.monotonicMs(), time.monotonicMs());
});
