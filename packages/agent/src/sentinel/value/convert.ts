// SPDX-License-Identifier: MPL-2.0
// The conversion functions `int`, `float`, `string` and `bool`. Each returns undefined if the value cannot be converted.

import { parseGoBool } from '#base';
import { int64, isNumber, type Value } from './value.ts';

/** Sentinel's `int()`. Floats are truncated, and strings are parsed like literals, so `"010"` is 8. */
export function toInt(value: Value): bigint | undefined {
  if (typeof value === 'bigint') return value;
  if (typeof value === 'number') return Number.isFinite(value) ? int64(BigInt(Math.trunc(value))) : undefined;
  if (typeof value === 'boolean') return value ? 1n : 0n;
  if (typeof value !== 'string') return undefined;
  const [, sign, digits = ''] = /^([+-]?)(\d+|0[xX][0-9a-fA-F]+)$/.exec(value) ?? [];
  if (digits === '') {
    const float = toFloat(value);
    return float === undefined ? undefined : toInt(float);
  }
  if (/^0\d/.test(digits) && /[89]/.test(digits)) return undefined;
  const size = BigInt(/^0\d/.test(digits) ? `0o${digits.slice(1)}` : digits);
  return int64(sign === '-' ? -size : size);
}

/** Sentinel's `float()`. Returns undefined if the value cannot be converted. */
export function toFloat(value: Value): number | undefined {
  if (isNumber(value)) return Number(value);
  if (typeof value === 'boolean') return value ? 1 : 0;
  if (typeof value !== 'string' || !/^[+-]?(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?$/.test(value)) return undefined;
  return Number(value);
}

/** Sentinel's `string()`. Floats get six decimal places. */
export function toStringValue(value: Value): string | undefined {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return value.toFixed(6);
  return typeof value === 'bigint' || typeof value === 'boolean' ? String(value) : undefined;
}

/** Sentinel's `bool()`. Returns undefined if the value cannot be converted. */
export function toBool(value: Value): boolean | undefined {
  if (typeof value === 'boolean') return value;
  if (isNumber(value)) return Number(value) !== 0;
  return typeof value === 'string' ? parseGoBool(value) : undefined;
}
