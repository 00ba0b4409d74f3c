// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CheckReport, withCurrentCheckOutput } from './check-report.ts';

/** Returns the seconds at which a check is reported again during 100 seconds in the same status. */
function reportedAt(Status: 'critical' | 'passing', output: (second: number) => string): number[] {
  const Since = new Date(0).toISOString();
  let last: CheckReport = {
    state: { ID: 'c', Name: 'up', Type: 'http', Status, Output: 'refused', Since },
    atMs: 0,
  };
  const seconds: number[] = [];
  for (let second = 1; second <= 100; second++) {
    const next = withCurrentCheckOutput(last, output(second), second * 1_000);
    if (next !== last) seconds.push(second);
    last = next;
  }
  assert.deepEqual(
    [last.state.Since, last.state.Output],
    [Since, seconds.length > 0 ? output(seconds.at(-1) ?? 0) : 'refused'],
  );
  return seconds;
}

test("a failing check's new output is reported at doubling intervals, and a passing one's is not", () => {
  assert.deepEqual(
    reportedAt('critical', () => 'status 500'),
    [10],
  );
  assert.deepEqual(reportedAt('critical', String), [10, 20, 40, 80]);
  assert.deepEqual(reportedAt('passing', String), []);
});
