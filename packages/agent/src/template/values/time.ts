// SPDX-License-Identifier: MPL-2.0
// Go's time.Time and its layouts, which are written in terms of the reference time 2006-01-02 15:04:05. Times are in UTC
// unless a zone is given.

import { GoDuration, GoStruct, isNil, type TemplateFunction, type Value } from './value.ts';

const nsPerMs = 1_000_000n;
const nsPerSecond = 1_000_000_000n;

const chunks =
  /January|Jan(?![a-z])|Monday|Mon(?![a-z])|MST|002|0[1-6]|15|1|2006|2|__2|_2(?!006)|3|4|5|PM|pm|(?:Z|-)07(?::?00){0,2}|[.,](?:0+|9+)(?!\d)/g;

const months = [
  'January',
  'February',
  'March',
  'April',
  'May',
  'June',
  'July',
  'August',
  'September',
  'October',
  'November',
  'December',
];
const days = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday'];

interface Moment {
  /** The local wall-clock time, represented as if it were UTC. */
  readonly wall: Date;
  readonly nanoseconds: number;
  readonly offsetMinutes: number;
  readonly zoneName: string;
}

/** @throws RangeError for an unknown time zone */
function momentIn(ns: bigint, zone: string): Moment {
  const rest = ((ns % nsPerSecond) + nsPerSecond) % nsPerSecond;
  const ms = Number((ns - rest) / nsPerMs);
  if (zone === 'UTC')
    return { wall: new Date(ms), nanoseconds: Number(rest), offsetMinutes: 0, zoneName: zone };
  const part = (style: 'longOffset' | 'short'): string =>
    new Intl.DateTimeFormat('en-US', { timeZone: zone, timeZoneName: style })
      .formatToParts(ms)
      .find(({ type }) => type === 'timeZoneName')?.value ?? '';
  const [, sign = '+', hours = '0', minutes = '0'] = /([+-])(\d+):?(\d+)?/.exec(part('longOffset')) ?? [];
  const offsetMinutes = (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
  return {
    wall: new Date(ms + offsetMinutes * 60_000),
    nanoseconds: Number(rest),
    offsetMinutes,
    zoneName: part('short'),
  };
}

const two = (value: number): string => String(value).padStart(2, '0');

/** Formats Unix nanoseconds with a Go time layout. */
export function formatTime(ns: bigint, layout: string, zone = 'UTC'): string {
  const moment = momentIn(ns, zone);
  return layout.replace(chunks, (chunk) => chunkText(moment, chunk));
}

function chunkText(moment: Moment, chunk: string): string {
  const { wall } = moment;
  const hour = wall.getUTCHours();
  const month = months[wall.getUTCMonth()] ?? '';
  const day = days[wall.getUTCDay()] ?? '';
  const dayOfYear = Math.floor((wall.getTime() - Date.UTC(wall.getUTCFullYear(), 0, 1)) / 86_400_000) + 1;
  const fixed: Readonly<Record<string, string>> = {
    January: month,
    Jan: month.slice(0, 3),
    Monday: day,
    Mon: day.slice(0, 3),
    MST: moment.zoneName,
    '002': String(dayOfYear).padStart(3, '0'),
    __2: String(dayOfYear).padStart(3),
    '01': two(wall.getUTCMonth() + 1),
    1: String(wall.getUTCMonth() + 1),
    '02': two(wall.getUTCDate()),
    _2: String(wall.getUTCDate()).padStart(2),
    2: String(wall.getUTCDate()),
    15: two(hour),
    '03': two(hour % 12 || 12),
    3: String(hour % 12 || 12),
    '04': two(wall.getUTCMinutes()),
    4: String(wall.getUTCMinutes()),
    '05': two(wall.getUTCSeconds()),
    5: String(wall.getUTCSeconds()),
    '06': two(wall.getUTCFullYear() % 100),
    2006: String(wall.getUTCFullYear()).padStart(4, '0'),
    PM: hour < 12 ? 'AM' : 'PM',
    pm: hour < 12 ? 'am' : 'pm',
  };
  return fixed[chunk] ?? (/^[.,]/.test(chunk) ? fraction(moment, chunk) : offset(moment, chunk));
}

/** `.000` has as many digits, `.999` none at the end that are zero. */
function fraction({ nanoseconds }: Moment, chunk: string): string {
  const digits = String(nanoseconds)
    .padStart(9, '0')
    .slice(0, chunk.length - 1);
  if (chunk[1] === '0') return `${chunk[0]}${digits.padEnd(chunk.length - 1, '0')}`;
  const short = digits.replace(/(?<!0)0+$/, '');
  return short === '' ? '' : `${chunk[0]}${short}`;
}

function offset({ offsetMinutes }: Moment, chunk: string): string {
  if (chunk.startsWith('Z') && offsetMinutes === 0) return 'Z';
  const size = Math.abs(offsetMinutes);
  const parts = [two(Math.floor(size / 60)), two(size % 60), '00'];
  const colon = chunk.includes(':') ? ':' : '';
  const count = chunk.slice(1).replaceAll(':', '').length / 2;
  return `${offsetMinutes < 0 ? '-' : '+'}${parts.slice(0, count).join(colon)}`;
}

const patterns: readonly (readonly [RegExp, string])[] = [
  [/^January$/, months.join('|')],
  [/^Jan$/, months.map((name) => name.slice(0, 3)).join('|')],
  [/^Monday$/, days.join('|')],
  [/^Mon$/, days.map((name) => name.slice(0, 3)).join('|')],
  [/^MST$/, '[A-Z]{3,4}'],
  [/^2006$/, '\\d{4}'],
  [/^(01|02|03|04|05|06|15)$/, '\\d{2}'],
  [/^[1-5]$/, '\\d{1,2}'],
  [/^_2$/, '[ \\d]?\\d'],
  [/^(PM|pm)$/, '[AaPp][Mm]'],
  [/^[.,]/, '[.,]\\d+'],
  [/^Z/, 'Z|[+-]\\d\\d:?(?:\\d\\d)?'],
  [/^-/, '[+-]\\d\\d:?(?:\\d\\d)?'],
];

/** Maximum number of fields in a time layout that a template parses with. Layouts with more match nothing. */
const maxLayoutParts = 16;

/** Parses a time with a Go layout into Unix nanoseconds. Returns undefined if it does not match the layout. */
export function parseTime(layout: string, text: string): bigint | undefined {
  const names: string[] = [];
  let pattern = '';
  let from = 0;
  const literal = (part: string): string => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  for (const { 0: chunk, index } of layout.matchAll(chunks)) {
    pattern += `${literal(layout.slice(from, index))}(${patterns.find(([is]) => is.test(chunk))?.[1] ?? '\\d+'})`;
    names.push(chunk);
    from = index + chunk.length;
  }
  if (names.length > maxLayoutParts) return undefined;
  const match = new RegExp(`^${pattern}${literal(layout.slice(from))}$`).exec(text);
  if (!match) return undefined;
  const part = (...wanted: readonly string[]): string | undefined =>
    match[names.findIndex((name) => wanted.includes(name)) + 1 || match.length];
  const named = part('January', 'Jan')?.slice(0, 3).toLowerCase();
  const month = named
    ? months.findIndex((name) => name.slice(0, 3).toLowerCase() === named)
    : Number(part('01', '1') ?? 1) - 1;
  const half = part('PM', 'pm')?.toLowerCase();
  const twelve = Number(part('03', '3') ?? 0) % 12;
  const hour = Number(part('15') ?? twelve + (half === 'pm' ? 12 : 0));
  const year = part('2006') ?? `20${part('06') ?? '00'}`;
  const [day, minute, second] = [part('02', '2', '_2') ?? 1, part('04', '4') ?? 0, part('05', '5') ?? 0].map(
    Number,
  );
  const zone = /^([+-])(\d\d):?(\d\d)?$/.exec(
    match[names.findIndex((name) => /^[Z-]/.test(name)) + 1 || match.length] ?? '',
  );
  const shift = zone ? (zone[1] === '-' ? -1 : 1) * (Number(zone[2]) * 60 + Number(zone[3] ?? 0)) : 0;
  const ms = Date.UTC(Number(year), month, day, hour, minute, second) - shift * 60_000;
  const date = new Date(ms + shift * 60_000);
  if (Number.isNaN(ms) || month < 0 || date.getUTCMonth() !== month || date.getUTCDate() !== day)
    return undefined;
  const digits =
    match[names.findIndex((name) => /^[.,]/.test(name)) + 1 || match.length]?.slice(1, 10) ?? '0';
  return BigInt(ms) * nsPerMs + BigInt(digits.padEnd(9, '0'));
}

const method = (count: number, call: (...args: readonly Value[]) => Value): TemplateFunction => ({
  min: count,
  max: count,
  call: (args) => call(...args),
});

/** Creates a template value for Go's `time.Time` from Unix nanoseconds, with the methods that templates use. */
export function timeValue(ns: bigint): GoStruct {
  const moment = momentIn(ns, 'UTC');
  const { wall } = moment;
  const text = formatTime(ns, '2006-01-02 15:04:05.999999999 -0700 MST');
  const compared = (call: (other: bigint) => boolean): TemplateFunction =>
    method(1, (other) => call(nanosecondsOf(other) ?? 0n));
  return new GoStruct('time.Time', new Map(), formatTime(ns, '2006-01-02T15:04:05.999999999Z07:00'), {
    text,
    methods: {
      Format: method(1, (layout) => formatTime(ns, String(layout))),
      String: method(0, () => text),
      Unix: method(0, () => Number(ns / nsPerSecond)),
      UnixMilli: method(0, () => Number(ns / nsPerMs)),
      UnixNano: method(0, () => ns),
      UTC: method(0, () => timeValue(ns)),
      Local: method(0, () => timeValue(ns)),
      Year: method(0, () => wall.getUTCFullYear()),
      Month: method(0, () => months[wall.getUTCMonth()]),
      Day: method(0, () => wall.getUTCDate()),
      Hour: method(0, () => wall.getUTCHours()),
      Minute: method(0, () => wall.getUTCMinutes()),
      Second: method(0, () => wall.getUTCSeconds()),
      Weekday: method(0, () => days[wall.getUTCDay()]),
      YearDay: method(0, () => Number(formatTime(ns, '002'))),
      Add: method(1, (duration) => timeValue(ns + BigInt(Math.round(durationOf(duration))))),
      Sub: method(1, (other) => new GoDuration(Number(ns - (nanosecondsOf(other) ?? 0n)))),
      Before: compared((other) => ns < other),
      After: compared((other) => ns > other),
      Equal: compared((other) => ns === other),
      IsZero: method(0, () => false),
    },
  });
}

function durationOf(value: Value): number {
  if (value instanceof GoDuration) return value.nanoseconds;
  if (typeof value === 'number') return value;
  throw new Error('expected a duration');
}

/** Returns the Unix nanoseconds of a `time.Time` value, or undefined for any other value. */
export function nanosecondsOf(value: Value): bigint | undefined {
  if (!(value instanceof GoStruct) || value.typeName !== 'time.Time') return undefined;
  const ns = value.methods['UnixNano']?.call([]);
  return isNil(ns) ? undefined : BigInt(ns as bigint);
}
