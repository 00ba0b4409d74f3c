// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { axisTop, stepRuns, timeTicks } from './chart-scale.ts';

test('the y-axis ends at a round value above the data', () => {
  assert.deepEqual(
    [0, 3, 50, 100, 850].map((value) => axisTop(value, false)),
    [2, 4, 60, 100, 1000],
  );
  assert.equal(axisTop(300 * 2 ** 20, true), 512 * 2 ** 20);
});

test('the x-axis has round times', () => {
  const minutes = (count: number): number => count * 60_000;
  assert.deepEqual(
    timeTicks({ from: minutes(7), until: minutes(67), step: 1 }),
    [15, 30, 45, 60].map(minutes),
  );
});

test('a gap in the data is a gap in the line', () => {
  const runs = stepRuns(
    [0, 10, 40].map((at) => ({ at, value: 1 })),
    10,
  );
  assert.deepEqual(
    runs.map((run) => run.map(({ at }) => at)),
    [
      [0, 10, 10, 20],
      [40, 50],
    ],
  );
});
