// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  formatBytes,
  formatDateTime,
  formatDuration,
  formatPercent,
  nanosecondsToMs,
  parseTimestamp,
  truncateMiddle,
} from './format.ts';

test('a small nonzero percentage is not shown as zero', () =>
  assert.deepEqual([0, 0.001, 0.5].map(formatPercent), ['0 %', '< 1 %', '50 %']));

test('sizes and durations are formatted compactly', () => {
  const sizes = [0, 1023, 1024, 2_254_857_830, 5 * 2 ** 40, -2048].map(formatBytes);
  assert.deepEqual(sizes, ['0 B', '1023 B', '1 KiB', '2.1 GiB', '5 TiB', '-2 KiB']);
  const spans = [5, 999, 45_000, 200_000, 720_000, 11_400_000, 90_000_000, 1_000_000_000].map(formatDuration);
  assert.deepEqual(spans, [
    '5 ms',
    '999 ms',
    '45 s',
    '3 min 20 s',
    '12 min',
    '3 h 10 min',
    '1 d 1 h',
    '11 d',
  ]);
});

test('a timestamp is formatted unambiguously, with its time zone', () => {
  assert.equal(formatDateTime(Date.parse('2026-12-23T05:37:22Z'), 'utc'), '2026-12-23 05:37:22 UTC');
  assert.equal(formatDateTime(Number.NaN, 'utc'), '');
});

test('unset timestamps parse as undefined', () => {
  assert.equal(parseTimestamp('0001-01-01T00:00:00Z'), undefined);
  assert.equal(parseTimestamp(undefined), undefined);
  assert.equal(nanosecondsToMs(0), undefined);
});

test('long names are truncated in the middle to keep their distinguishing suffix', () => {
  assert.equal(truncateMiddle('registration-service-canary-1', 12), 'regist…ary-1');
  assert.equal(truncateMiddle('short', 12), 'short');
  assert.equal([...truncateMiddle('😀'.repeat(30), 9)].length, 9);
});
