// SPDX-License-Identifier: MPL-2.0
// Values as Go's fmt prints them by default (%v).

import { formatDuration } from '@serai/api';
import { escapedByte } from './bytes.ts';
import { GoDuration, GoFloat, GoMap, GoNumber, GoStruct, isList, type Value } from './value.ts';

/** Formats a value as a template action prints it: like `%v`, but a missing value is `<no value>`. */
export function formatActionOutput(value: Value): string {
  if (value === undefined) return '<no value>';
  return formatGoValue(value);
}

/** Formats a value like Go's `%v`. */
export function formatGoValue(value: Value): string {
  if (value === undefined || value === null) return '<nil>';
  if (typeof value === 'string') return value;
  if (value instanceof GoFloat) return formatGoFloat(value.value);
  if (value instanceof GoNumber) return value.text;
  if (value instanceof GoDuration) return formatDuration(value.nanoseconds);
  if (isList(value)) return `[${value.map(formatGoValue).join(' ')}]`;
  if (value instanceof GoMap) {
    const pairs = [...value.entries].map(([key, item]) => `${key}:${formatGoValue(item)}`);
    return `map[${pairs.join(' ')}]`;
  }
  if (value instanceof GoStruct && value.text !== undefined) return value.text;
  if (value instanceof GoStruct) return `{${[...value.fields.values()].map(formatGoValue).join(' ')}}`;
  return String(value);
}

/** From this power of ten on, numbers are written with an exponent. */
const plainPower = 6;

/** Formats a float like Go's `%v`: the shortest exact digits, with an exponent if it is very large or small. */
export function formatGoFloat(value: number): string {
  if (Number.isNaN(value)) return 'NaN';
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf';
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  const [mantissa = '', exponent = '0'] = value.toExponential().split('e');
  const power = Number(exponent);
  if (power >= -4 && power < plainPower) return fixedText(value);
  return `${mantissa}e${formatExponent(power)}`;
}

/** Without an exponent, whatever the size. */
function fixedText(value: number): string {
  const text = String(value);
  if (!text.includes('e')) return text;
  const [mantissa = '', exponent = '0'] = value.toExponential().split('e');
  const digits = mantissa.replace(/[-.]/g, '');
  const sign = value < 0 ? '-' : '';
  const power = Number(exponent);
  if (power < 0) return `${sign}0.${'0'.repeat(-power - 1)}${digits}`;
  return `${sign}${digits.padEnd(power + 1, '0')}`;
}

/** Formats an exponent with a sign and at least two digits, such as `+06`. */
export function formatExponent(power: number): string {
  return `${power < 0 ? '-' : '+'}${String(Math.abs(power)).padStart(2, '0')}`;
}

/** Quotes and escapes a string like Go's `%q`. */
export function goQuote(text: string, onlyAscii = false): string {
  const names: Readonly<Record<string, string>> = {
    '\u0007': '\\a',
    '\b': '\\b',
    '\f': '\\f',
    '\n': '\\n',
    '\r': '\\r',
    '\t': '\\t',
    '\v': '\\v',
    '"': '\\"',
    '\\': '\\\\',
  };
  const body = [...text].map((c) => {
    const named = names[c];
    if (named !== undefined) return named;
    const code = escapedByte(c) ?? c.codePointAt(0) ?? 0;
    if (escapedByte(c) !== undefined || code < 0x20 || code === 0x7f)
      return `\\x${code.toString(16).padStart(2, '0')}`;
    if (isPrintable(c) && !(onlyAscii && code > 0x7f)) return c;
    return code > 0xffff
      ? `\\U${code.toString(16).padStart(8, '0')}`
      : `\\u${code.toString(16).padStart(4, '0')}`;
  });
  return `"${body.join('')}"`;
}

/** Whether a character is printable in Go's sense: a letter, mark, number, punctuation, symbol or ASCII space. */
export function isPrintable(character: string): boolean {
  return character === ' ' || /^[\p{L}\p{M}\p{N}\p{P}\p{S}]$/u.test(character);
}

/** Go's `fmt.Sprint`: adds a space between two operands when neither is a string. */
export function sprint(values: readonly Value[]): string {
  let text = '';
  for (const [i, value] of values.entries()) {
    const apart = i > 0 && typeof value !== 'string' && typeof values[i - 1] !== 'string';
    text += (apart ? ' ' : '') + formatGoValue(value);
  }
  return text;
}

/** Go's `fmt.Sprintln`: joins the operands with spaces and appends a newline. */
export function sprintln(values: readonly Value[]): string {
  return `${values.map(formatGoValue).join(' ')}\n`;
}
