// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../time/clock.ts';
import { poll, retry } from './poll.ts';

function instantClock() {
  let nowMs = 0;
  return {
    monotonicMs: () => nowMs,
    sleep: async (ms: number) => {
      nowMs += ms;
    },
  };
}

test('polling looks once more at its limit, and does not pause after that', async () => {
  for (const limit of [{ forMs: 20 }, { retries: 2 }]) {
    const clock = instantClock();
    const seen: unknown[] = [];
    const onWait = (waits: number) => seen.push(`wait ${waits}`);
    const found = await poll(
      { clock },
      { everyMs: 10, onWait, ...limit },
      async () => void seen.push(clock.monotonicMs()),
    );
    assert.deepEqual([found, seen], [undefined, [0, 'wait 0', 10, 'wait 1', 20]]);
  }
});

test('a retry ends with any result, with an error that is not accepted, or with the last error', async () => {
  const after = (...errors: string[]) =>
    retry(
      { clock: instantClock() },
      { everyMs: 1, retries: 1, when: (error) => error !== 'fatal' },
      async () => errors.length > 0 && Promise.reject(errors.shift()),
    ).catch(String);
  assert.deepEqual([await after('a'), await after('fatal'), await after('a', 'b')], [false, 'fatal', 'b']);
});

test('an interrupt ends the wait', async () => {
  const waiter = { clock: systemClock, signal: AbortSignal.abort(new Error('interrupted')) };
  await assert.rejects(
    poll(waiter, { everyMs: 1, retries: 1 }, async () => false),
    /interrupted/,
  );
});
