// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JobLaunchTimes, make } from '@serai/api';
import { formatMonth, parseMonth, weeksOf, withLaunches } from './month.ts';

test('a month consists of whole weeks starting on Monday', () => {
  const weeks = weeksOf({ year: 2026, month: 1 }, 'utc');
  assert.deepEqual(
    weeks.map((days) => days.map(({ date }) => date).join(' ')),
    [
      '26 27 28 29 30 31 1',
      '2 3 4 5 6 7 8',
      '9 10 11 12 13 14 15',
      '16 17 18 19 20 21 22',
      '23 24 25 26 27 28 1',
    ],
  );
  assert.equal(weeks.flat().filter(({ isInside }) => isInside).length, 28);
});

test('the month comes from the URL and defaults to the current month', () => {
  const now = Date.parse('2026-12-31T23:30:00Z');
  assert.deepEqual(parseMonth('2026-03', now, 'utc'), { year: 2026, month: 2 });
  for (const text of [null, '', '2026-13', 'x'])
    assert.equal(formatMonth(parseMonth(text, now, 'utc')), '2026-12');
  assert.equal(formatMonth({ year: 2026, month: 11 }, 1), '2027-01');
});

test('a launch is shown on its day, and a job that launches too often is omitted', () => {
  const seconds = Date.parse('2026-02-03T02:15:00Z') / 1000;
  const jobs = [
    make(JobLaunchTimes, { ID: 'backup', Times: [seconds] }),
    make(JobLaunchTimes, { ID: 'often', Times: [seconds], More: true }),
  ];
  const days = withLaunches(weeksOf({ year: 2026, month: 1 }, 'utc'), jobs).flat();
  assert.deepEqual(
    days
      .filter(({ launches }) => launches.length > 0)
      .map(({ date, launches }) => [date, launches[0]?.job.ID]),
    [[3, 'backup']],
  );
});
