// SPDX-License-Identifier: MPL-2.0
// sprig's date functions. The local time zone is always UTC, so that a file renders the same on every node.

import { formatDuration, parseDuration } from '@serai/api';
import { defineFunction, stringArg } from '../values/arguments.ts';
import { formatTime, nanosecondsOf, parseTime, timeValue } from '../values/time.ts';
import { type FunctionTable, GoDuration, type Value } from '../values/value.ts';

const nsPerSecond = 1_000_000_000n;
const year = 365 * 24 * 3600;

const roundUnits: readonly (readonly [string, number])[] = [
  ['y', year],
  ['mo', 30 * 24 * 3600],
  ['d', 24 * 3600],
  ['h', 3600],
  ['m', 60],
  ['s', 1],
];

/** The largest unit that fits more than once. */
function roundDuration(ns: number): string {
  const seconds = Math.abs(ns) / 1e9;
  const unit = roundUnits.find(([, size]) => seconds > size);
  return unit ? `${Math.floor(seconds / unit[1])}${unit[0]}` : '0s';
}

function known(zone: string): string {
  if (zone === '' || zone === 'Local') return 'UTC';
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone: zone }).resolvedOptions().timeZone;
  } catch {
    return 'UTC';
  }
}

/** Returns sprig's date and duration functions. `now` is the current time in Unix nanoseconds. */
export function dateFunctions(now: bigint): FunctionTable {
  /** A time, or Unix seconds; everything else is now. */
  const momentOf = (value: Value): bigint =>
    typeof value === 'number' ? BigInt(value) * nsPerSecond : (nanosecondsOf(value) ?? now);
  const inZone = defineFunction(3, (layout, value, zone) =>
    formatTime(momentOf(value), stringArg(layout), known(stringArg(zone))),
  );
  const modify = (isStrict: boolean) =>
    defineFunction(2, (change, value) => {
      const by = parseDuration(stringArg(change).replace(/^\+/, ''));
      if (by === undefined && isStrict) throw new Error('the text is not a duration');
      return by === undefined ? value : timeValue(momentOf(value) + BigInt(Math.round(by)));
    });
  const toDate = defineFunction(2, (layout, text) => {
    const ns = parseTime(stringArg(layout), stringArg(text));
    if (ns === undefined) throw new Error('the text is not a date of this layout');
    return timeValue(ns);
  });
  const durationOf = (value: Value): number => {
    if (value instanceof GoDuration) return value.nanoseconds;
    if (typeof value === 'number') return value;
    if (typeof value === 'string') return parseDuration(value) ?? 0;
    return Number(now - momentOf(value));
  };
  return {
    now: defineFunction(0, () => timeValue(now)),
    date: defineFunction(2, (layout, value) => formatTime(momentOf(value), stringArg(layout))),
    dateInZone: inZone,
    date_in_zone: inZone,
    htmlDate: defineFunction(1, (value) => formatTime(momentOf(value), '2006-01-02')),
    htmlDateInZone: defineFunction(2, (value, zone) =>
      formatTime(momentOf(value), '2006-01-02', known(stringArg(zone))),
    ),
    dateModify: modify(false),
    date_modify: modify(false),
    mustDateModify: modify(true),
    must_date_modify: modify(true),
    toDate,
    mustToDate: toDate,
    unixEpoch: defineFunction(1, (value) => String(momentOf(value) / nsPerSecond)),
    ago: defineFunction(1, (value) => formatDuration(Number((now - momentOf(value)) / nsPerSecond) * 1e9)),
    duration: defineFunction(1, (value) => formatDuration(Number(value) * 1e9 || 0)),
    durationRound: defineFunction(1, (value) => roundDuration(durationOf(value))),
  };
}
