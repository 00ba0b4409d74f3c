// SPDX-License-Identifier: MPL-2.0
// eq, ne, lt, le, gt, ge: values of one basic kind, as in Go.

import {
  compareBytes,
  GoDuration,
  GoFloat,
  GoMap,
  GoNumber,
  GoStruct,
  isList,
  isNil,
  typeName,
  type Value,
} from './value.ts';

type Basic = 'bool' | 'int' | 'float' | 'string';

function basicKind(value: Value): Basic | undefined {
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'string' || value instanceof GoNumber) return 'string';
  if (typeof value === 'number' || typeof value === 'bigint' || value instanceof GoDuration) return 'int';
  // an item of a variable compares as its text
  if (value instanceof GoStruct && value.text !== undefined) return 'string';
  return value instanceof GoFloat ? 'float' : undefined;
}

function scalar(value: Value): boolean | number | bigint | string {
  if (value instanceof GoFloat) return value.value;
  if (value instanceof GoDuration) return value.nanoseconds;
  if (value instanceof GoNumber) return value.text;
  if (value instanceof GoStruct) return value.text ?? '';
  return value as boolean | number | bigint | string;
}

/** Equality as in a Go template's `eq`. @throws Error if the types are not comparable */
export function equal(a: Value, b: Value): boolean {
  if (isNil(a) || isNil(b)) return isNil(a) && isNil(b);
  for (const value of [a, b])
    if (isList(value) || value instanceof GoMap) throw new Error(`non-comparable type ${typeName(value)}`);
  if (basicKind(a) === undefined || basicKind(b) === undefined) {
    if (!(a instanceof GoStruct && b instanceof GoStruct))
      throw new Error('incompatible types for comparison');
    return a.source === b.source;
  }
  if (basicKind(a) !== basicKind(b)) throw new Error('incompatible types for comparison');
  return scalar(a) === scalar(b);
}

/** Implements `eq a b c`: whether the first value equals any of the others. */
export function equalsAny(first: Value, others: readonly Value[]): boolean {
  if (others.length === 0) throw new Error('missing argument for comparison');
  return others.some((other) => equal(first, other));
}

/** Ordering as in a Go template's `lt`. @throws Error if the types have no common order */
export function less(a: Value, b: Value): boolean {
  const kind = basicKind(a);
  if (kind === undefined || basicKind(b) === undefined) throw new Error('invalid type for comparison');
  if (kind !== basicKind(b)) throw new Error('incompatible types for comparison');
  if (kind === 'bool') throw new Error('invalid type for comparison');
  if (kind === 'string') return compareBytes(String(scalar(a)), String(scalar(b))) < 0;
  return scalar(a) < scalar(b);
}
