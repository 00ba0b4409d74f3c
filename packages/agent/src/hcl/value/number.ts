// SPDX-License-Identifier: MPL-2.0
// HCL numbers: doubles where they are exact enough, otherwise LongNumber. As in Nomad, they are formatted without an
// exponent.

import {
  calculateExact,
  compareExact,
  decimalText,
  LongNumber,
  narrowNumber,
  readDecimal,
  roundToInteger,
  toLongNumber,
} from './long-number.ts';

/** An HCL number: a double, or a LongNumber if a double would lose digits. */
export type HclNumber = number | LongNumber;

const decimal = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/;

/** Literals up to this length always fit a double exactly. */
const shortText = 15;

/** Whether a value is an HCL number: a double or an arbitrary-precision LongNumber. */
export function isNumber(value: unknown): value is HclNumber {
  return typeof value === 'number' || value instanceof LongNumber;
}

/** Parses a decimal string into an HCL number. Returns undefined if it is invalid or too large. */
export function parseNumber(text: string): HclNumber | undefined {
  if (text.length > 1000 || !decimal.test(text)) return undefined;
  const value = Number(text);
  if (!Number.isFinite(value)) return undefined;
  return text.length <= shortText ? value : narrowNumber(readDecimal(text));
}

/** Formats an HCL number without an exponent. */
export function formatNumber(value: HclNumber): string {
  if (typeof value !== 'number') return decimalText(value);
  if (Object.is(value, -0)) return '0';
  const text = String(value);
  return text.includes('e') ? decimalText(readDecimal(text)) : text;
}

/** Converts an HCL number to the nearest double. */
export function toDouble(value: HclNumber): number {
  return typeof value === 'number' ? value : Number(`${value.digits}e${value.exponent}`);
}

/**
 * Converts a double to an HCL number, keeping all digits of a large integer. Returns undefined for infinity and NaN.
 */
export function fromDouble(value: number): HclNumber | undefined {
  if (!Number.isFinite(value)) return undefined;
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? fromBigInt(BigInt(value)) : value + 0;
}

/** Converts a bigint to an HCL number. Returns undefined if it is too large. */
export function fromBigInt(value: bigint): HclNumber | undefined {
  return narrowNumber(new LongNumber(value, 0));
}

/** Converts an HCL number to a bigint. Returns undefined if it has a fractional part. */
export function toBigInt(value: HclNumber): bigint | undefined {
  if (Number.isSafeInteger(value)) return BigInt(value as number);
  const down = roundToInteger('down', toLongNumber(value));
  const up = roundToInteger('up', toLongNumber(value));
  return down === up ? down : undefined;
}

/** Rounds an HCL number up or down to an integer. */
export function roundWhole(direction: 'up' | 'down', value: HclNumber): HclNumber {
  return fromBigInt(roundToInteger(direction, toLongNumber(value))) ?? value;
}

/** Compares two HCL numbers. The result is negative if `a` is smaller. */
export function compareNumbers(a: HclNumber, b: HclNumber): number {
  return typeof a === 'number' && typeof b === 'number'
    ? a - b
    : compareExact(toLongNumber(a), toLongNumber(b));
}

/** Applies an arithmetic operator to two HCL numbers. Returns undefined on overflow. A divisor must not be 0. */
export function calculate(
  operator: '+' | '-' | '*' | '/' | '%',
  a: HclNumber,
  b: HclNumber,
): HclNumber | undefined {
  if (Number.isSafeInteger(a) && Number.isSafeInteger(b)) {
    const result = onDoubles(operator, a as number, b as number);
    if (Number.isSafeInteger(result)) return result + 0;
  }
  return narrowNumber(calculateExact(operator, toLongNumber(a), toLongNumber(b)));
}

function onDoubles(operator: '+' | '-' | '*' | '/' | '%', a: number, b: number): number {
  switch (operator) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*':
      return a * b;
    case '/':
      return a / b;
    case '%':
      return a % b;
  }
}
