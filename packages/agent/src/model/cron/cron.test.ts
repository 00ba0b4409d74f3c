// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cronError, cronSpecs, isTimeZone, nextCronTime } from './cron.ts';

const start = Date.UTC(2026, 0, 15, 10, 30, 0);

function next(specs: string | string[], timeZone = 'UTC', afterMs = start): string | undefined {
  const time = nextCronTime(typeof specs === 'string' ? [specs] : specs, { timeZone, afterMs });
  return time === undefined ? undefined : new Date(time).toISOString();
}

test('five fields specify minute through day of week', () => {
  assert.equal(next('45 * * * *'), '2026-01-15T10:45:00.000Z');
  assert.equal(next('0 9 * * MON'), '2026-01-19T09:00:00.000Z');
  assert.equal(next('*/15 * * * *'), '2026-01-15T10:45:00.000Z');
});

test('six fields end with a year, seven begin with seconds', () => {
  assert.equal(next('0 0 1 1 * 2030'), '2030-01-01T00:00:00.000Z');
  assert.equal(next('30 0 0 1 1 * 2030'), '2030-01-01T00:00:30.000Z');
  assert.equal(next('0 0 1 1 * 2020'), undefined);
});

test('a step may start at a number and continues to the end of the range', () => {
  assert.equal(next('0/15 * * * *'), '2026-01-15T10:45:00.000Z');
  assert.equal(next('7/20 * * * *'), '2026-01-15T10:47:00.000Z');
  assert.equal(next('0/3 * * * * * *'), '2026-01-15T10:30:03.000Z');
  assert.equal(next('0 0 1 3/4 *'), '2026-03-01T00:00:00.000Z');
  assert.equal(next('0 0 1 1 * 2027/2', 'UTC', Date.UTC(2028, 0, 1)), '2029-01-01T00:00:00.000Z');
});

test('macros such as @daily expand to expressions', () => {
  assert.equal(next('@hourly'), '2026-01-15T11:00:00.000Z');
  assert.equal(next('@daily'), '2026-01-16T00:00:00.000Z');
  assert.equal(next('@weekly'), '2026-01-18T00:00:00.000Z');
  assert.equal(next('@monthly'), '2026-02-01T00:00:00.000Z');
  assert.equal(next('@yearly'), '2027-01-01T00:00:00.000Z');
});

test('L is the last day of the month, and day of month and day of week are combined with OR', () => {
  assert.equal(next('0 0 L * *'), '2026-01-31T00:00:00.000Z');
  assert.equal(next('0 0 20 * MON'), '2026-01-19T00:00:00.000Z');
});

test('times follow the time zone, including across a daylight saving change', () => {
  assert.equal(next('0 12 * * *', 'America/New_York'), '2026-01-15T17:00:00.000Z');
  const summer = Date.UTC(2026, 6, 1);
  assert.equal(next('0 12 * * *', 'America/New_York', summer), '2026-07-01T16:00:00.000Z');
});

/** Returns the next four launch times, each in local time and in UTC. */
function series(spec: string, timeZone: string, from: string): string[] {
  const format = new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'short' });
  const found: string[] = [];
  let afterMs = Date.parse(from);
  for (let i = 0; i < 4; i++) {
    afterMs = nextCronTime([spec], { timeZone, afterMs }) ?? Number.NaN;
    found.push(`${format.format(afterMs).slice(5)} ${new Date(afterMs).toISOString().slice(11, 16)}`);
  }
  return found;
}

test('a fixed time that daylight saving skips fires at the change, and a repeated one fires once', () => {
  assert.deepEqual(series('30 2 * * *', 'Europe/Berlin', '2026-03-28T12:00Z'), [
    '03-29 03:00 01:00',
    '03-30 02:30 00:30',
    '03-31 02:30 00:30',
    '04-01 02:30 00:30',
  ]);
  assert.deepEqual(series('0,30 2,3 * * *', 'Europe/Berlin', '2026-03-28T12:00Z'), [
    '03-29 03:00 01:00',
    '03-29 03:30 01:30',
    '03-30 02:00 00:00',
    '03-30 02:30 00:30',
  ]);
  assert.deepEqual(series('30 2 * * *', 'Europe/Berlin', '2026-10-24T12:00Z'), [
    '10-25 02:30 00:30',
    '10-26 02:30 01:30',
    '10-27 02:30 01:30',
    '10-28 02:30 01:30',
  ]);
  // The clocks go back by only half an hour: 02:00 becomes 01:30.
  assert.deepEqual(series('31 1 * * *', 'Australia/Lord_Howe', '2019-04-05T14:00Z'), [
    '04-06 01:31 14:31',
    '04-07 01:31 14:31',
    '04-08 01:31 15:01',
    '04-09 01:31 15:01',
  ]);
  // Midnight is skipped.
  assert.deepEqual(series('@daily', 'America/Santiago', '2026-09-05T00:00Z').slice(0, 3), [
    '09-05 00:00 04:00',
    '09-06 01:00 04:00',
    '09-07 00:00 03:00',
  ]);
});

test('a schedule with a wildcard in its time follows the clock across daylight saving changes', () => {
  assert.deepEqual(series('*/30 2 * * *', 'Europe/Berlin', '2026-10-24T12:00Z'), [
    '10-25 02:00 00:00',
    '10-25 02:30 00:30',
    '10-25 02:00 01:00',
    '10-25 02:30 01:30',
  ]);
  assert.deepEqual(series('30 0-23 * * *', 'Europe/Berlin', '2026-03-29T00:00Z').slice(0, 2), [
    '03-29 01:30 00:30',
    '03-29 03:30 01:30',
  ]);
  assert.deepEqual(series('30 * * * *', 'America/Los_Angeles', '2019-11-03T07:00Z'), [
    '11-03 00:30 07:30',
    '11-03 01:30 08:30',
    '11-03 01:30 09:30',
    '11-03 02:30 10:30',
  ]);
});

test('day and month names may be written in full, and Sunday can end a range', () => {
  const days = (spec: string): string =>
    [4, 5, 6, 7, 8, 9, 10]
      .filter(
        (day) =>
          next(`0 12 * * ${spec}`, 'UTC', Date.UTC(2026, 0, day)) ===
          `2026-01-${String(day).padStart(2, '0')}T12:00:00.000Z`,
      )
      .join(' ');
  assert.equal(days('sunday'), '4');
  assert.equal(days('Friday'), '9');
  assert.equal(days('5-7'), '4 9 10');
  assert.equal(days('mon-sun'), '4 5 6 7 8 9 10');
  assert.equal(days('0-6'), '4 5 6 7 8 9 10');
  assert.equal(days('1-5/2'), '5 7 9');
  assert.equal(next('0 0 1 December *'), '2026-12-01T00:00:00.000Z');
});

test('W, L and # select weekdays and the last and third Friday', () => {
  assert.equal(next('0 0 LW * *'), '2026-01-30T00:00:00.000Z');
  assert.equal(next('0 0 1W 2 *'), '2026-02-02T00:00:00.000Z');
  assert.equal(next('0 0 * * 5L'), '2026-01-30T00:00:00.000Z');
  assert.equal(next('0 0 * * fri#3'), '2026-01-16T00:00:00.000Z');
});

test('the earliest match of several expressions is used', () => {
  assert.equal(next(['0 0 * * *', '0 11 * * *']), '2026-01-15T11:00:00.000Z');
  assert.equal(next([]), undefined);
});

test('a date that never occurs does not cause a hang', () => {
  assert.equal(next('0 0 31 2 *'), undefined);
});

test('expressions that match only the skipped hour take few time zone lookups', (t) => {
  const lookups = t.mock.method(Intl.DateTimeFormat.prototype, 'formatToParts');
  const specs = Array.from({ length: 64 }, (_, i) => `${i % 60} * 2 * 3 0#2 2027-2099`);
  assert.equal(next(specs, 'America/New_York'), undefined);
  assert.ok(lookups.mock.callCount() < 20 * 73, `${lookups.mock.callCount()} lookups for 73 years`);
});

test('an invalid expression is reported with the reason', () => {
  assert.equal(cronError('* * * * *'), undefined);
  assert.match(cronError('61 * * * *') ?? '', /minute/);
  assert.match(cronError('0 22-2 * * *') ?? '', /hour field goes backwards; write two ranges/);
  assert.match(cronError('0 0 * * funday') ?? '', /day-of-week field can't be "funday"/);
  assert.match(cronError('*/0 * * * *') ?? '', /step/);
  assert.match(cronError('* *') ?? '', /five, six, or seven/);
  assert.match(cronError('x'.repeat(300)) ?? '', /longer than 256 characters/);
});

test('only time zones that the machine recognizes are valid', () => {
  assert.equal(isTimeZone('Europe/Berlin'), true);
  assert.equal(isTimeZone('UTC'), true);
  assert.equal(isTimeZone('Mars/Olympus'), false);
  assert.equal(isTimeZone(''), false);
});

test('a periodic block has one expression or a list', () => {
  assert.deepEqual(cronSpecs({ Spec: 'a', Specs: null }), ['a']);
  assert.deepEqual(cronSpecs({ Spec: '', Specs: ['b'] }), ['b']);
  assert.deepEqual(cronSpecs({ Spec: '', Specs: [] }), []);
});

test("Local is this machine's time zone", (t) => {
  const before = process.env['TZ'];
  t.after(() =>
    before === undefined ? delete process.env['TZ'] : Object.assign(process.env, { TZ: before }),
  );
  process.env['TZ'] = 'Asia/Tokyo';
  assert.ok(isTimeZone('Local'));
  assert.equal(next('0 9 * * *', 'Local'), '2026-01-16T00:00:00.000Z');
});
