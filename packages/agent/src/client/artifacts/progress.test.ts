// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { followProgress } from './progress.ts';

const mib = 1024 * 1024;

test('progress of a long download is reported after 10, 30 and 90 seconds, even if no data arrives', async () => {
  const clock = new VirtualClock();
  const told: string[] = [];
  const { update, stop } = followProgress('x', { clock, report: (text) => told.push(text) });
  await clock.advance(9_999);
  assert.deepEqual(told, []);
  await clock.advance(1);
  update({ bytes: 5 * mib, totalBytes: 7.5 * mib });
  await clock.advance(20_000);
  update({ bytes: 6 * mib, totalBytes: null });
  await clock.advance(60_000);
  stop();
  await clock.advance(3_600_000);
  assert.deepEqual(told, [
    'x: no data received after 10 s',
    'x: 5 of 8 MiB after 30 s',
    'x: 6 MiB after 90 s',
  ]);
});
