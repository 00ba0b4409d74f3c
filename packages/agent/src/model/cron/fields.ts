// SPDX-License-Identifier: MPL-2.0
// A cron expression as sets of numbers. Fields as in Nomad: five (minute, hour, day of month, month, day of week), six
// (with a year at the end) or seven (seconds first), and the names @yearly … @hourly.

import { AppError } from '#base';

/** The day-of-month field of a cron expression, including `L`, `LW` and `15W`. */
export interface CronDays {
  readonly days: ReadonlySet<number>;
  /** days from which the nearest working day is meant */
  readonly nearWorkdays: ReadonlySet<number>;
  readonly last: boolean;
  readonly lastWorkday: boolean;
}

/** The day-of-week field of a cron expression, including `5L` and `5#3`. */
export interface CronWeekdays {
  readonly days: ReadonlySet<number>;
  /** last Friday: 5 */
  readonly last: ReadonlySet<number>;
  /** third Friday: [5, 3] */
  readonly nth: readonly (readonly [day: number, week: number])[];
}

/** A parsed cron expression. Lists are sorted, and a day field that is `*` is undefined. */
export interface CronFields {
  readonly seconds: readonly number[];
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  readonly days: CronDays | undefined;
  readonly months: ReadonlySet<number>;
  readonly weekdays: CronWeekdays | undefined;
  readonly years: ReadonlySet<number>;
  /** Whether it names times of day, as `30 2 * * *` does, instead of an interval. */
  readonly hasFixedTimes: boolean;
}

interface Field {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** in full; three letters are enough */
  readonly names?: readonly string[];
}

const months = 'january february march april may june july august september october november december'.split(
  ' ',
);
const weekdays = 'sunday monday tuesday wednesday thursday friday saturday'.split(' ');

const second: Field = { name: 'second', min: 0, max: 59 };
const minute: Field = { name: 'minute', min: 0, max: 59 };
const hour: Field = { name: 'hour', min: 0, max: 23 };
const day: Field = { name: 'day-of-month', min: 1, max: 31 };
const month: Field = { name: 'month', min: 1, max: 12, names: months };
/** Sunday is 0 and 7. */
const weekday: Field = { name: 'day-of-week', min: 0, max: 7, names: weekdays };
const year: Field = { name: 'year', min: 1970, max: 2099 };

const aliases: Readonly<Record<string, string>> = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@hourly': '0 * * * *',
};

/** Parses a cron expression. @throws AppError that names the invalid field */
export function parseCron(spec: string): CronFields {
  const text = spec.trim().toLowerCase();
  const parts = (aliases[text] ?? text).split(/\s+/);
  if (parts.length < 5 || parts.length > 7) {
    throw new AppError('invalid', `expected five, six, or seven fields, got ${parts.length}`);
  }
  const withSeconds = parts.length === 7 ? parts : ['0', ...parts];
  const [s = '', m = '', h = '', d = '', mo = '', w = '', y = '*'] = withSeconds;
  const hours = numbersOf(h, hour);
  return {
    seconds: numbersOf(s, second),
    minutes: numbersOf(m, minute),
    hours,
    days: daysOf(d),
    months: new Set(numbersOf(mo, month)),
    weekdays: weekdaysOf(w),
    years: new Set(numbersOf(y, year)),
    hasFixedTimes: !/[*?]/.test(s + m + h) && hours.length <= hour.max,
  };
}

function numbersOf(text: string, field: Field): number[] {
  const found = new Set(
    text.split(',').flatMap((entry) => entryOf(entry, field) ?? unreadable(entry, field)),
  );
  return [...found].sort((a, b) => a - b);
}

function unreadable(entry: string, field: Field): never {
  const names = field.names ? ` or names such as ${field.names[0]?.slice(0, 3) ?? ''}` : '';
  throw new AppError(
    'invalid',
    `the ${field.name} field can't be ${JSON.stringify(entry)}; it takes numbers from ${field.min} to ${field.max}${names}`,
  );
}

const layout = /^(?:(\*|\?)|([a-z0-9]+)(?:-([a-z0-9]+))?)(?:\/(\d{1,4}))?$/;

/** `5`, `5-20`, `*`, each with a step behind `/`. Undefined when it is none of these. */
function entryOf(entry: string, field: Field): number[] | undefined {
  const match = layout.exec(entry);
  if (!match) return undefined;
  const [, all, from = '', until, stepText] = match;
  const step = stepText === undefined ? 1 : Number(stepText);
  if (step < 1 || step > field.max)
    throw new AppError(
      'invalid',
      `the step of ${JSON.stringify(entry)} in the ${field.name} field does not fit`,
    );
  const top = field === weekday ? 6 : field.max;
  const first = all === undefined ? numberOf(from, field) : field.min;
  // A single number with a step ranges to the field's maximum.
  const last =
    until === undefined
      ? all === undefined && stepText === undefined
        ? first
        : top
      : numberOf(until, field);
  if (first === undefined || last === undefined) return undefined;
  // monday-sunday
  const end = field === weekday && last === 0 && first > 0 ? 7 : last;
  if (first > end)
    throw new AppError(
      'invalid',
      `${JSON.stringify(entry)} in the ${field.name} field goes backwards; write two ranges`,
    );
  const numbers: number[] = [];
  for (let value = first; value <= end; value += step) numbers.push(field === weekday ? value % 7 : value);
  return numbers;
}

function numberOf(text: string, field: Field): number | undefined {
  if (/^\d{1,4}$/.test(text)) {
    const value = Number(text);
    return value >= field.min && value <= field.max ? value : undefined;
  }
  const index = field.names?.findIndex((name) => text === name || text === name.slice(0, 3)) ?? -1;
  return index < 0 ? undefined : index + field.min;
}

const isAll = (text: string): boolean => text.split(',').some((entry) => entry === '*' || entry === '?');

function daysOf(text: string): CronDays | undefined {
  if (isAll(text)) return undefined;
  const entries = text.split(',');
  const near = entries.map((entry) => /^(\d\d?)w$/.exec(entry)?.[1]).filter((each) => each !== undefined);
  const plain = entries.filter((entry) => !/^(?:l|lw|\d\d?w)$/.test(entry));
  return {
    days: new Set(plain.length > 0 ? numbersOf(plain.join(','), day) : []),
    nearWorkdays: new Set(near.length > 0 ? numbersOf(near.join(','), day) : []),
    last: entries.includes('l'),
    lastWorkday: entries.includes('lw'),
  };
}

function weekdaysOf(text: string): CronWeekdays | undefined {
  if (isAll(text)) return undefined;
  const days = new Set<number>();
  const last = new Set<number>();
  const nth: [number, number][] = [];
  for (const entry of text.split(',')) {
    const [, name = '', week] = /^([a-z0-9]+?)(?:l|#([1-5]))$/.exec(entry) ?? [];
    const value = name === '' ? undefined : numberOf(name, weekday);
    if (value === undefined) for (const each of numbersOf(entry, weekday)) days.add(each);
    else if (week === undefined) last.add(value % 7);
    else nth.push([value % 7, Number(week)]);
  }
  return { days, last, nth };
}
