// SPDX-License-Identifier: MPL-2.0
// Formats IDs, times, ages and sizes as Nomad prints them.

/** Length of an abbreviated ID. */
const shortIdLength = 8;

/** Abbreviates an ID to 8 characters, unless `verbose` is set. */
export function shortId(id: string, verbose = false): string {
  return verbose ? id : id.slice(0, shortIdLength);
}

/** Formats a time as RFC 3339 with the local offset and whole seconds. Returns '' for an unset time. */
export function formatTime(time: Date | number): string {
  const date = typeof time === 'number' ? new Date(time) : time;
  if (Number.isNaN(date.getTime()) || date.getTime() <= 0) return '';
  const offsetMinutes = -date.getTimezoneOffset();
  const local = new Date(date.getTime() + offsetMinutes * 60_000).toISOString().slice(0, 19);
  if (offsetMinutes === 0) return `${local}Z`;
  const sign = offsetMinutes < 0 ? '-' : '+';
  const two = (value: number): string => String(value).padStart(2, '0');
  const absolute = Math.abs(offsetMinutes);
  return `${local}${sign}${two(Math.floor(absolute / 60))}:${two(absolute % 60)}`;
}

/** Formats Unix nanoseconds as a local RFC 3339 time. Returns '' for 0. */
export function formatUnixNano(nanoseconds: number): string {
  return nanoseconds === 0 ? '' : formatTime(nanoseconds / 1e6);
}

/** Formats an age in its two largest units, such as `2h3m ago`. */
export function formatAge(fromMs: number, nowMs: number): string {
  const seconds = Math.max(0, Math.floor((nowMs - fromMs) / 1000));
  return seconds < 1 ? 'now' : `${formatSeconds(seconds)} ago`;
}

const yearSeconds = 31_536_000;
const monthSeconds = 2_592_000;
const units: readonly (readonly [string, number])[] = [
  ['y', yearSeconds],
  ['mo', monthSeconds],
  ['d', 86_400],
  ['h', 3_600],
  ['m', 60],
  ['s', 1],
];

/** Formats a duration in its two largest units, such as `2h3m`. */
export function formatSeconds(seconds: number): string {
  const parts: string[] = [];
  // Twelve 30-day months are less than a year. Round up to avoid "9y12mo".
  const ofYear = seconds % yearSeconds;
  let rest = ofYear >= 12 * monthSeconds ? seconds - ofYear + yearSeconds : seconds;
  for (const [name, size] of units) {
    const count = Math.floor(rest / size);
    rest -= count * size;
    if (count > 0) parts.push(`${count}${name}`);
    else if (parts.length > 0) break;
    if (parts.length === 2) break;
  }
  return parts.join('');
}

/** Formats a size in binary units with at least two significant digits, such as `1.5 GiB` or `18 MiB`. */
export function formatBytes(bytes: number): string {
  const names = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < names.length - 1) {
    value /= 1024;
    unit += 1;
  }
  const rounded = Math.round(value * 10) / 10;
  return `${rounded.toFixed(unit > 0 && rounded < 10 ? 1 : 0)} ${names[unit]}`;
}

/** Formats a value as indented JSON, as `-json` prints it. */
export function formatJson(value: unknown): string {
  return JSON.stringify(value, null, 4);
}

/** Formats the time until `timeMs`, such as `5m10s from now`. */
export function formatUntil(timeMs: number, nowMs: number): string {
  const seconds = Math.floor((timeMs - nowMs) / 1000);
  return seconds < 1 ? 'now' : `${formatSeconds(seconds)} from now`;
}

/** Formats a boolean as `true` or `false`. */
export function formatBool(value: boolean): string {
  return value ? 'true' : 'false';
}
