// SPDX-License-Identifier: MPL-2.0
// Arbitrary-precision numbers for values that a double can't hold, such as 18-digit IDs. Like Nomad, it calculates with
// 512 bits, or 154 decimal digits.

/** Significant digits stored in a number. */
const keptDigits = 154;

/** Significant digits used in a calculation, so that 3 * (1 / 3) is 1. */
const workDigits = 170;

/**
 * An arbitrary-precision decimal, `digits` × 10^`exponent`. It is used only for numbers that a double can't represent
 * (see `narrowNumber`).
 */
export class LongNumber {
  readonly digits: bigint;
  readonly exponent: number;

  constructor(digits: bigint, exponent: number) {
    this.digits = digits;
    this.exponent = exponent;
  }

  toString(): string {
    return decimalText(this);
  }

  /** Serializes as a string, because JSON parsers would round the number. */
  toJSON(): string {
    return decimalText(this);
  }
}

const decimal = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/;

/** Converts an HCL number to an arbitrary-precision decimal by its decimal digits, so 0.1 is exactly one tenth. */
export function toLongNumber(value: number | LongNumber): LongNumber {
  if (typeof value !== 'number') return value;
  return Number.isSafeInteger(value) ? new LongNumber(BigInt(value), 0) : readDecimal(String(value));
}

/** Parses a string, which must be a valid decimal number, into an arbitrary-precision decimal for HCL arithmetic. */
export function readDecimal(text: string): LongNumber {
  const [, sign = '', whole = '', fraction = '', power = '0'] = decimal.exec(text) ?? [];
  const digits = BigInt(`${whole}${fraction}` || '0');
  return new LongNumber(sign === '-' ? -digits : digits, Number(power) - fraction.length);
}

/**
 * Converts an arbitrary-precision HCL decimal to a double if no digits are lost. Returns undefined if it is too large.
 */
export function narrowNumber(value: LongNumber): number | LongNumber | undefined {
  const kept = rounded(value, keptDigits);
  const double = Number(`${kept.digits}e${kept.exponent}`);
  if (!Number.isFinite(double)) return undefined;
  if (double === 0) return 0;
  return sameNumber(trimmed(readDecimal(String(double))), kept) ? double : rounded(value, workDigits);
}

/** Whether two arbitrary-precision HCL decimals are equal. */
export function sameNumber(a: LongNumber, b: LongNumber): boolean {
  return a.digits === b.digits && a.exponent === b.exponent;
}

/** Compares two arbitrary-precision HCL decimals. The result is negative if `a` is smaller. */
export function compareExact(a: LongNumber, b: LongNumber): number {
  const [x, y] = aligned(a, b);
  return x === y ? 0 : x < y ? -1 : 1;
}

/** Applies an arithmetic operator to two arbitrary-precision HCL decimals. */
export function calculateExact(
  operator: '+' | '-' | '*' | '/' | '%',
  a: LongNumber,
  b: LongNumber,
): LongNumber {
  if (operator === '*')
    return rounded(new LongNumber(a.digits * b.digits, a.exponent + b.exponent), workDigits);
  if (operator === '/') {
    const shift = workDigits + 1 + digitCount(b.digits) - digitCount(a.digits);
    const scale = Math.max(0, shift);
    return rounded(
      new LongNumber((a.digits * 10n ** BigInt(scale)) / b.digits, a.exponent - b.exponent - scale),
      workDigits,
    );
  }
  const exponent = Math.min(a.exponent, b.exponent);
  const [x, y] = aligned(a, b);
  return rounded(
    new LongNumber(operator === '+' ? x + y : operator === '-' ? x - y : x % y, exponent),
    workDigits,
  );
}

/** Rounds an arbitrary-precision HCL decimal up or down to an integer. */
export function roundToInteger(direction: 'up' | 'down', value: LongNumber): bigint {
  if (value.exponent >= 0) return value.digits * 10n ** BigInt(value.exponent);
  const unit = 10n ** BigInt(-value.exponent);
  const cut = value.digits / unit;
  if (cut * unit === value.digits) return cut;
  if (direction === 'up') return value.digits > 0n ? cut + 1n : cut;
  return value.digits < 0n ? cut - 1n : cut;
}

/** Formats an HCL number with exactly `places` decimal places, rounding half to even. */
export function fixedText(value: LongNumber, places: number): string {
  const drop = -value.exponent - places;
  const digits = drop > 0 ? roundedOff(value.digits, drop) : value.digits * 10n ** BigInt(-drop);
  return placePoint(digits, -places);
}

/** Formats an arbitrary-precision HCL number in decimal notation, without an exponent. */
export function decimalText(value: LongNumber): string {
  const { digits, exponent } = rounded(value, keptDigits);
  return placePoint(digits, exponent);
}

/**
 * Formats an arbitrary-precision HCL number in scientific notation, such as `8.12e+17`, with `places` decimal places or
 * else all its digits.
 */
export function exponentText(value: LongNumber, places?: number): string {
  const { digits, exponent } = rounded(value, places === undefined ? keptDigits : places + 1);
  const sign = digits < 0n ? '-' : '';
  const text = String(digits < 0n ? -digits : digits);
  const power = exponent + text.length - 1;
  const rest = places === undefined ? text.slice(1) : text.slice(1).padEnd(places, '0');
  const size = String(Math.abs(power)).padStart(2, '0');
  return `${sign}${text[0] ?? '0'}${rest === '' ? '' : `.${rest}`}e${power < 0 ? '-' : '+'}${size}`;
}

function placePoint(digits: bigint, exponent: number): string {
  const sign = digits < 0n ? '-' : '';
  const text = String(digits < 0n ? -digits : digits);
  if (exponent >= 0) return sign + text + '0'.repeat(digits === 0n ? 0 : exponent);
  const padded = text.padStart(1 - exponent, '0');
  return `${sign}${padded.slice(0, exponent)}.${padded.slice(exponent)}`;
}

function aligned(a: LongNumber, b: LongNumber): [bigint, bigint] {
  const exponent = Math.min(a.exponent, b.exponent);
  return [a.digits * 10n ** BigInt(a.exponent - exponent), b.digits * 10n ** BigInt(b.exponent - exponent)];
}

function rounded(value: LongNumber, count: number): LongNumber {
  const extra = digitCount(value.digits) - count;
  return trimmed(
    extra <= 0 ? value : new LongNumber(roundedOff(value.digits, extra), value.exponent + extra),
  );
}

/** Rounds half to even. */
function roundedOff(digits: bigint, count: number): bigint {
  if (count > digitCount(digits)) return 0n;
  const unit = 10n ** BigInt(count);
  const cut = digits / unit;
  const rest = 2n * (digits < 0n ? cut * unit - digits : digits - cut * unit);
  const away = rest > unit || (rest === unit && cut % 2n !== 0n);
  return away ? cut + (digits < 0n ? -1n : 1n) : cut;
}

/** Strips trailing zeros, so that equal numbers have the same representation. */
function trimmed(value: LongNumber): LongNumber {
  if (value.digits === 0n) return new LongNumber(0n, 0);
  const zeros = /(?<!0)0*$/.exec(String(value.digits))?.[0].length ?? 0;
  if (zeros === 0) return value;
  return new LongNumber(value.digits / 10n ** BigInt(zeros), value.exponent + zeros);
}

function digitCount(digits: bigint): number {
  return String(digits < 0n ? -digits : digits).length;
}
