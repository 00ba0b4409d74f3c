// SPDX-License-Identifier: MPL-2.0
// Formats sizes, counts and times for display. Pure.

const binary = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'] as const;

/** Formats a byte count in binary units, such as `2.1 GiB`. Values below 10 get one decimal. */
export function formatBytes(bytes: number): string {
  let value = Math.abs(bytes);
  let unit = 0;
  while (value >= 1024 && unit < binary.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${bytes < 0 ? '-' : ''}${short(value, unit > 0)} ${binary[unit]}`;
}

/** Formats a size given in MiB, such as `2.1 GiB`. */
export const formatMebibytes = (mebibytes: number): string => formatBytes(mebibytes * 1024 * 1024);

function short(value: number, decimals: boolean): string {
  const digits = decimals && value < 10 && !Number.isInteger(value) ? 1 : 0;
  return value.toFixed(digits).replace(/\.0$/, '');
}

/** Formats a number with thousands separators, such as `10,342`. */
export const formatCount = (count: number): string => count.toLocaleString('en');

/** Formats a fraction from 0 to 1 as a percentage. A tiny nonzero value becomes `< 1 %`. */
export const formatPercent = (share: number): string =>
  share > 0 && share < 0.005 ? '< 1 %' : `${Math.round(share * 100)} %`;

const steps = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const;

/** Formats milliseconds with at most two units: `3 d 4 h`, `12 min`, `45 s`, `20 ms`. */
export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  const first = steps.findIndex(([, size]) => ms >= size);
  const [unit, size] = steps[first] ?? steps[3];
  const whole = Math.floor(ms / size);
  const next = steps[first + 1];
  const rest = next ? Math.floor((ms % size) / next[1]) : 0;
  // The second unit is shown only while the first is below 10.
  const isFine = rest > 0 && whole < 10 && unit !== 's' && next !== undefined;
  return isFine ? `${whole} ${unit} ${rest} ${next[0]}` : `${whole} ${unit}`;
}

/** The time zone in which the UI displays times. */
export type Zone = 'local' | 'utc';

/** Formats Unix milliseconds as `2026-12-23 05:37:22 UTC+1`, regardless of the locale. */
export function formatDateTime(ms: number, zone: Zone): string {
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) return '';
  const offset = zone === 'utc' ? 0 : -date.getTimezoneOffset();
  const shown = new Date(ms + offset * 60_000).toISOString();
  return `${shown.slice(0, 10)} ${shown.slice(11, 19)} ${zoneText(offset)}`;
}

function zoneText(minutes: number): string {
  if (minutes === 0) return 'UTC';
  const hours = Math.floor(Math.abs(minutes) / 60);
  const rest = Math.abs(minutes) % 60;
  return `UTC${minutes < 0 ? '-' : '+'}${hours}${rest === 0 ? '' : `:${String(rest).padStart(2, '0')}`}`;
}

/** Parses an RFC 3339 timestamp into Unix milliseconds. Returns undefined if it is invalid or Go's zero time. */
export function parseTimestamp(text: string | undefined): number | undefined {
  const ms = Date.parse(text ?? '');
  return Number.isNaN(ms) || ms <= 0 ? undefined : ms;
}

/** Converts Unix nanoseconds to milliseconds. Returns undefined for 0, which means unset. */
export const nanosecondsToMs = (ns: number | undefined): number | undefined =>
  ns === undefined || ns <= 0 ? undefined : ns / 1e6;

/** Shortens text with an ellipsis in the middle, because names often differ only at the end. */
export function truncateMiddle(text: string, longest: number): string {
  const letters = [...text];
  if (letters.length <= longest) return text;
  const head = Math.ceil((longest - 1) / 2);
  return `${letters.slice(0, head).join('')}…${letters.slice(letters.length - (longest - 1 - head)).join('')}`;
}

/** Capitalizes the first letter, for sentence fragments from the API. */
export const capitalize = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);

/** Encodes text as the Base64 of its UTF-8 bytes, as the API expects binary fields. */
export const toBase64 = (text: string): string =>
  btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(''));

/** Decodes a Base64 field of the API as UTF-8 text. Invalid bytes become replacement characters. */
export const fromBase64 = (base64: string): string =>
  new TextDecoder('utf-8', { ignoreBOM: true }).decode(
    Uint8Array.from(atob(base64), (byte) => byte.charCodeAt(0)),
  );
