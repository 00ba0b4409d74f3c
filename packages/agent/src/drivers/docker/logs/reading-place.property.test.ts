// SPDX-License-Identifier: MPL-2.0
// Each piece of output arrives exactly once, no matter how often reading is interrupted.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { parseLogTime } from './log-time.ts';
import { ReadPositionTracker, startPosition } from './read-position.ts';

test('any number of interruptions at any point neither duplicates nor loses output', () => {
  const gap = fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 900 }), fc.integer({ min: 900, max: 5000 }));
  fc.assert(
    fc.property(fc.array(gap, { maxLength: 60 }), fc.array(fc.nat(60), { maxLength: 6 }), (gaps, cuts) => {
      let ms = 1_766_456_701_000;
      const lines = gaps.map((step, index) => {
        ms += step;
        return { time: parseLogTime(new Date(ms).toISOString()) ?? '', index };
      });
      const got: number[] = [];
      let position = startPosition;
      for (const cut of [...cuts, Number.POSITIVE_INFINITY]) {
        const tracker = new ReadPositionTracker(position);
        // Like the daemon, send everything from that timestamp on.
        const sent = lines.filter(({ time }) => time >= position.since).slice(0, cut);
        for (const { time, index } of sent) if (tracker.take(time)) got.push(index);
        position = tracker.position;
      }
      assert.deepEqual(
        got,
        lines.map(({ index }) => index),
      );
    }),
  );
});

test('lines that the daemon has since dropped do not cause new lines to be skipped', () => {
  const before = new ReadPositionTracker(startPosition);
  for (const second of ['01', '01', '01']) before.take(`17664567${second}.000000000`);
  const after = new ReadPositionTracker(before.position);
  assert.equal(after.take('1766456702.000000000'), true);
  assert.equal(after.take('1766456702.000000000'), true);
});

test('the log timestamps of both Docker and Podman are parsed', () => {
  assert.equal(
    parseLogTime('2026-12-23T02:25:01.123456789Z'),
    '1798000000.123456789'.replace('1798000000', String(Date.parse('2026-12-23T02:25:01Z') / 1000)),
  );
  assert.equal(parseLogTime('2026-12-23T03:25:01.5+01:00'), parseLogTime('2026-12-23T02:25:01.500000000Z'));
  assert.equal(parseLogTime('yesterday'), undefined);
});
