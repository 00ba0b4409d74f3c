// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, second, TaskEvent, TaskState } from '@serai/api';
import { crashingSince } from './crash-series.ts';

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
