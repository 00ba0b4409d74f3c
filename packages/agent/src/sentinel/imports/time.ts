// SPDX-License-Identifier: MPL-2.0
// The `time` import.

import { type CallContext, int64, isNumber, NativeObject, typeOf, type Value } from '../value/value.ts';
import { type PolicyImport, valueFunction } from './define.ts';

const nsPerMs = 1_000_000n;
/** Durations, in nanoseconds. `time.hour` is one of them, not the hour of the day. */
const durations: Readonly<Record<string, bigint>> = {
  nanosecond: 1n,
  microsecond: 1_000n,
  millisecond: nsPerMs,
  second: 1_000n * nsPerMs,
  minute: 60_000n * nsPerMs,
  hour: 3_600_000n * nsPerMs,
};
const months = 'January February March April May June July August September October November December'.split(
  ' ',
);
const weekdays = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
/** Maximum distance of a Sentinel time from 1970, in milliseconds. Times outside it are a runtime error. */
const maxMs = 8_640_000_000_000_000n;

/** Steps for creating a time, and for reading one of its fields. */
const timeSteps = 20;

/** Nanoseconds of each time that was made here. */
const momentOf = new WeakMap<NativeObject, bigint>();

/** Sentinel's `time` import. Times are in UTC, and `now` is constant during a run. */
export const time: PolicyImport = ({ nowMs }) => {
  const now = timespace(BigInt(Math.trunc(nowMs)) * nsPerMs);
  const load = valueFunction('time.load', [1, 1], (caller, value = null) => {
    caller.charge(timeSteps);
    return timespace(nsOf(caller, value));
  });
  return new NativeObject('time', (name) => {
    if (name === 'now') return now;
    if (name === 'load') return load;
    return Object.hasOwn(durations, name) ? durations[name] : undefined;
  });
};

/** A time, Unix seconds, or RFC 3339. */
function nsOf(caller: CallContext, value: Value): bigint {
  const known = value instanceof NativeObject ? momentOf.get(value) : undefined;
  if (known !== undefined) return known;
  if (typeof value === 'bigint') return inRange(caller, value * 1_000n * nsPerMs);
  if (typeof value === 'number') return inRange(caller, BigInt(Math.round(value * 1_000)) * nsPerMs);
  if (typeof value !== 'string') return caller.fail(`${typeOf(value)} is not a time`);
  const parts = /^(\d{4}-\d\d-\d\d[Tt]\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?([Zz]|[+-]\d\d:\d\d)$/.exec(value);
  const ms = parts ? Date.parse(`${parts[1]}${parts[3]}`.toUpperCase()) : Number.NaN;
  if (Number.isNaN(ms))
    return caller.fail(`${JSON.stringify(value)} is not a time: write 2006-01-02T15:04:05Z`);
  return BigInt(ms) * nsPerMs + BigInt((parts?.[2] ?? '').padEnd(9, '0'));
}

function inRange(caller: CallContext, ns: bigint): bigint {
  const ms = ns / nsPerMs;
  return ms > maxMs || ms < -maxMs ? caller.fail('the time is out of range') : ns;
}

function floorDiv(a: bigint, b: bigint): bigint {
  return a >= 0n ? a / b : -((-a + b - 1n) / b);
}

function timespace(ns: bigint): NativeObject {
  const date = new Date(Number(floorDiv(ns, nsPerMs)));
  const compared = (by: string, test: (other: bigint) => boolean): Value =>
    valueFunction(`time.${by}`, [1, 1], (caller, other = null) => test(nsOf(caller, other)));
  const fields: Readonly<Record<string, () => Value>> = {
    year: () => BigInt(date.getUTCFullYear()),
    month: () => BigInt(date.getUTCMonth() + 1),
    day: () => BigInt(date.getUTCDate()),
    hour: () => BigInt(date.getUTCHours()),
    minute: () => BigInt(date.getUTCMinutes()),
    second: () => BigInt(date.getUTCSeconds()),
    weekday: () => BigInt(date.getUTCDay()),
    month_name: () => months[date.getUTCMonth()] ?? '',
    weekday_name: () => weekdays[date.getUTCDay()] ?? '',
    unix: () => floorDiv(ns, 1_000n * nsPerMs),
    unix_nano: () => int64(ns),
    zone: () => 0n,
    zone_string: () => '+00:00',
    string: () => date.toISOString(),
    before: () => compared('before', (other) => ns < other),
    after: () => compared('after', (other) => ns > other),
    equal: () => compared('equal', (other) => ns === other),
    add: () =>
      valueFunction('time.add', [1, 1], (caller, by = null) => {
        if (!isNumber(by)) return caller.fail('time.add needs a duration');
        caller.charge(timeSteps);
        return timespace(inRange(caller, ns + BigInt(Math.trunc(Number(by)))));
      }),
    sub: () => valueFunction('time.sub', [1, 1], (caller, other = null) => int64(ns - nsOf(caller, other))),
  };
  const made = new NativeObject(
    'timespace',
    (field) => (Object.hasOwn(fields, field) ? fields[field]?.() : undefined),
    timeSteps,
  );
  momentOf.set(made, ns);
  return made;
}
