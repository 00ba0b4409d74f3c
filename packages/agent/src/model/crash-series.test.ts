// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, second, TaskEvent, TaskState } from '@serai/api';
import { crashHistory, crashingSince, isCrashLoop } from './crash-series.ts';

const iso = (seconds: number): string => new Date(seconds * 1_000).toISOString();

/** Returns the beginning of the series after a restart at second 500, of a task that has been crashing since second 7. */
function sinceAfter(startedAt: number, lastRestart: number, isRequested = false): number | undefined {
  const restart = make(TaskEvent, {
    Type: 'Restarting',
    Time: 500 * second,
    Details: { start_delay: isRequested ? '0' : '1' },
  });
  const times = { StartedAt: iso(startedAt), LastRestart: iso(lastRestart) };
  return crashingSince(make(TaskState, { ...times, CrashingSince: 7 * second, Events: [restart] }));
}

test('a series of crashes lasts through short runs and failed starts, and ends with a run of a minute', () => {
  assert.equal(sinceAfter(497, 300), 7 * second);
  assert.equal(sinceAfter(100, 490), 7 * second);
  assert.equal(sinceAfter(497, 300, true), 7 * second);
  assert.equal(sinceAfter(440, 300), 500 * second);
  assert.equal(sinceAfter(440, 300, true), undefined);
});

/** Returns the history of a task whose runs have lasted these seconds, the oldest first, and ended with `ExitCode`. */
function historyOf(runs: readonly number[], { ExitCode = 1, isRequested = false } = {}) {
  const Details = { start_delay: isRequested ? '0' : '1' };
  const Events = runs.flatMap((seconds, at) => {
    const Time = (at * 1_000 + seconds) * second;
    return [
      { Type: 'Started', Time: at * 1_000 * second },
      ...(isRequested ? [{ Type: 'Restart Signaled', Time }] : []),
      { Type: 'Terminated', Time, ExitCode },
      { Type: 'Restarting', Time, Details },
    ].map((event) => make(TaskEvent, event));
  });
  return crashHistory(make(TaskState, { Restarts: runs.length, Events }));
}

test('a crash history has the newest run first, and neither requested restarts nor work that ends with 0', () => {
  assert.partialDeepStrictEqual(historyOf([300, 40, 5]), { count: 3, runsMs: [5_000, 40_000, 300_000] });
  assert.deepEqual(historyOf([5, 5], { isRequested: true }), {
    count: 0,
    lastFailure: undefined,
    runsMs: [],
  });
  assert.deepEqual(historyOf([30, 30], { ExitCode: 0 }).runsMs, []);
  assert.deepEqual(historyOf([3, 4], { ExitCode: 0 }).runsMs, [4_000, 3_000]);
});

test('a rule decides how many crashes and short runs make a crash loop', () => {
  const loops = (runs: number[], count: number): boolean =>
    isCrashLoop(historyOf(runs), { minCrashes: 2, shortRuns: { count, underMs: 60_000 } });
  assert.deepEqual([loops([5], 1), loops([300, 5], 1), loops([5, 300], 1)], [false, true, false]);
  assert.deepEqual([loops([300, 5], 2), loops([300, 40, 5], 2), loops([5, 5], 3)], [false, true, false]);
  assert.equal(isCrashLoop(historyOf([300, 300]), { minCrashes: 2 }), true);
});
