// SPDX-License-Identifier: MPL-2.0
// HCL numbers: doubles where they are exact enough, otherwise LongNumber. As in Nomad, they are formatted without an
// exponent.

import {
  calculateExact,
  compareExact,
  decimalText,
  exact,
  LongNumber,
  readDecimal,
  settle,
  wholeTowards,
} from './long-number.ts';

export type HclNumber = number | LongNumber;

const decimal = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/;

/** Characters up to which a double always holds the digits. */
const shortText = 15;

export function isNumber(value: unknown): value is HclNumber {
  return typeof value === 'number' || value instanceof LongNumber;
}

export function parseNumber(text: string): HclNumber | undefined {
  if (text.length > 1000 || !decimal.test(text)) return undefined;
  const value = Number(text);
  if (!Number.isFinite(value)) return undefined;
  return text.length <= shortText ? value : settle(readDecimal(text));
}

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
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? fromWhole(BigInt(value)) : value + 0;
}

export function fromWhole(value: bigint): HclNumber | undefined {
  return settle(new LongNumber(value, 0));
}

/** Converts an HCL number to a bigint. Returns undefined if it has a fractional part. */
export function toWhole(value: HclNumber): bigint | undefined {
  if (Number.isSafeInteger(value)) return BigInt(value as number);
  const [down, up] = [wholeTowards('down', exact(value)), wholeTowards('up', exact(value))];
  return down === up ? down : undefined;
}

export function roundWhole(direction: 'up' | 'down', value: HclNumber): HclNumber {
  return fromWhole(wholeTowards(direction, exact(value))) ?? value;
}

/** Compares two HCL numbers. The result is negative if `a` is smaller. */
export function compareNumbers(a: HclNumber, b: HclNumber): number {
  return typeof a === 'number' && typeof b === 'number' ? a - b : compareExact(exact(a), exact(b));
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
  return settle(calculateExact(operator, exact(a), exact(b)));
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
