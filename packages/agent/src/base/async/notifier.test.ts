// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { Notifier } from './notifier.ts';

test('a timed wait ends by any notifier, the timeout or an abort, and leaves no timer', async () => {
  const clock = new VirtualClock();
  const first = new Notifier();
  const second = new Notifier();
  const stop = new AbortController();
  const wait = (): Promise<void> =>
    Notifier.anyWithin([first, second], 1_000, { clock, signal: stop.signal });

  const notified = wait();
  second.notify();
  await notified;
  assert.equal(clock.pendingTimers, 0);

  await Promise.all([wait(), clock.advance(1_000)]);

  const aborted = wait();
  stop.abort(new Error('stopped'));
  await assert.rejects(aborted, /stopped/);
  assert.equal(clock.pendingTimers, 0);
});
