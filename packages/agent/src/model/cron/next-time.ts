// SPDX-License-Identifier: MPL-2.0
// Finds the next time at which the local wall clock matches a cron expression. As in Debian's cron, a fixed time that
// daylight saving time skips matches at the change, and one that it repeats matches once. Intervals follow the clock.

import { dayMs, minuteMs } from '#base';
import type { CronFields } from './fields.ts';

const secondMs = 1_000;

/** No expression matches later. */
const endMs = Date.UTC(2100, 0, 1);

/**
 * A function that returns a time zone's offset from UTC in milliseconds at a given time, for evaluating cron schedules.
 */
export type OffsetAt = (atMs: number) => number;

/**
 * Returns the first time after `afterMs` that matches a cron expression, in Unix milliseconds, or undefined if there is
 * none.
 */
export function nextMatch(fields: CronFields, afterMs: number, offsetAt: OffsetAt): number | undefined {
  const from = (Math.floor(afterMs / secondMs) + 1) * secondMs;
  // If clocks are set back across midnight, the previous date recurs.
  const ahead = Math.min(offsetAt(from - dayMs), offsetAt(from + 2 * dayMs));
  let day = Math.floor((from + ahead) / dayMs) * dayMs;
  while (day < endMs) {
    const date = new Date(day);
    const year = date.getUTCFullYear();
    const month = date.getUTCMonth() + 1;
    if (!fields.years.has(year) || !fields.months.has(month)) {
      day = Date.UTC(year, month, 1);
      continue;
    }
    const found = matchesDay(fields, date) ? firstOfDay(fields, { day, from }, offsetAt) : undefined;
    if (found !== undefined) return found;
    day += dayMs;
  }
  return undefined;
}

/** Returns the first match on a local day that is not before `from`. `day` is local midnight, counted as if it were UTC. */
function firstOfDay(
  fields: CronFields,
  { day, from }: { readonly day: number; readonly from: number },
  offsetAt: OffsetAt,
): number | undefined {
  const firstWith = (offset: number, notBefore: number): number | undefined => {
    const wall = nextWallTime(fields, Math.max(0, notBefore + offset - day));
    return wall === undefined ? undefined : day + wall - offset;
  };
  const start = day - dayMs;
  const end = day + 2 * dayMs;
  const early = firstWith(offsetAt(start), from);
  if (offsetAt(start) === offsetAt(end)) return early;
  const change = offsetChange(start, end, offsetAt);
  if (early !== undefined && early < change) return early;

  const forwardMs = fields.hasFixedTimes ? offsetAt(end) - offsetAt(start) : 0;
  const isSkipped = early !== undefined && early < change + forwardMs;
  if (isSkipped && from <= change) return change;
  const repeatedMs = Math.max(0, -forwardMs);
  return firstWith(offsetAt(end), Math.max(from, change + repeatedMs));
}

/** Returns the first full minute after `start` that has another offset. The offset at `end` must differ. */
function offsetChange(start: number, end: number, offsetAt: OffsetAt): number {
  let low = start / minuteMs;
  let high = end / minuteMs;
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (offsetAt(middle * minuteMs) === offsetAt(start)) low = middle;
    else high = middle;
  }
  return high * minuteMs;
}

/** The first time of a day, in milliseconds since midnight, that is not before `from`. */
function nextWallTime(fields: CronFields, from: number): number | undefined {
  const h = Math.floor(from / 3_600_000);
  const m = Math.floor(from / minuteMs) % 60;
  const s = Math.floor(from / 1_000) % 60;
  const time = (hour: number, minute = fields.minutes[0] ?? 0, second = fields.seconds[0] ?? 0): number =>
    ((hour * 60 + minute) * 60 + second) * secondMs;
  if (fields.hours.includes(h)) {
    const second = fields.minutes.includes(m) ? fields.seconds.find((each) => each >= s) : undefined;
    if (second !== undefined) return time(h, m, second);
    const minute = fields.minutes.find((each) => each > m);
    if (minute !== undefined) return time(h, minute);
  }
  const hour = fields.hours.find((each) => each > h);
  return hour === undefined ? undefined : time(hour);
}

/** When both fields of days are given, either is enough. */
function matchesDay({ days, weekdays }: CronFields, date: Date): boolean {
  if (!days && !weekdays) return true;
  const day = date.getUTCDate();
  const weekday = date.getUTCDay();
  const length = new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1, 0)).getUTCDate();
  const nearest = (target: number): boolean => day === workdayNear(target, length, weekday + target - day);
  if (days) {
    if (days.days.has(day) || (days.last && day === length)) return true;
    if (days.lastWorkday && nearest(length)) return true;
    for (const target of days.nearWorkdays) if (target <= length && nearest(target)) return true;
  }
  if (!weekdays) return false;
  if (weekdays.days.has(weekday) || (weekdays.last.has(weekday) && day + 7 > length)) return true;
  return weekdays.nth.some(([each, week]) => each === weekday && Math.ceil(day / 7) === week);
}

/** Saturday gives Friday, Sunday Monday, within the month. */
function workdayNear(day: number, length: number, dayOfWeek: number): number {
  const weekday = ((dayOfWeek % 7) + 7) % 7;
  if (weekday === 6) return day > 1 ? day - 1 : day + 2;
  if (weekday === 0) return day < length ? day + 1 : day - 2;
  return day;
}
