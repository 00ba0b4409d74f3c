// SPDX-License-Identifier: MPL-2.0
// consul-template's numeric functions. Integers are 64-bit and overflow as in Go; a float operand makes the result a float.

import { parseGoBool } from '#base';
import { defineFunction, defineStringFunction, listArg } from '../values/arguments.ts';
import { checkListLength } from '../values/limits.ts';
import {
  type FunctionTable,
  GoFloat,
  intValue,
  isList,
  type TemplateFunction,
  typeName,
  type Value,
} from '../values/value.ts';

interface Operation {
  readonly whole: (a: bigint, b: bigint) => bigint;
  readonly float?: (a: number, b: number) => number;
}

const isWhole = (value: Value): value is number | bigint =>
  typeof value === 'number' || typeof value === 'bigint';

function operate(a: Value, b: Value, { whole, float }: Operation): Value {
  if (isWhole(a) && isWhole(b)) return intValue(BigInt.asIntN(64, whole(BigInt(a), BigInt(b))));
  for (const value of [a, b])
    if (!isWhole(value) && (!float || !(value instanceof GoFloat)))
      throw new Error(`expected a number; got ${typeName(value)}`);
  const [x, y] = [a, b].map((value) => (value instanceof GoFloat ? value.value : Number(value)));
  return new GoFloat(float?.(x ?? 0, y ?? 0) ?? 0);
}

/** The piped value is the first operand: `{{ 5 | subtract 2 }}` is 3. */
const operation = (of: Operation): TemplateFunction => defineFunction(2, (b, a) => operate(a, b, of));

/** Integer division for templates. Throws on a zero divisor. */
export function divided(a: bigint, b: bigint): bigint {
  if (b === 0n) throw new Error('integer divide by zero');
  return a / b;
}

/** Integer remainder for templates. Throws on a zero divisor. */
export function remainder(a: bigint, b: bigint): bigint {
  if (b === 0n) throw new Error('integer divide by zero');
  return a % b;
}

/** The chosen one keeps its type. */
const chosen = (isFirst: (a: number | bigint, b: number | bigint) => boolean): TemplateFunction =>
  defineFunction(2, (b, a) => {
    const [x, y] = [a, b].map((value) => {
      if (value instanceof GoFloat) return value.value;
      if (isWhole(value)) return value;
      throw new Error(`expected a number; got ${typeName(value)}`);
    });
    return isFirst(x ?? 0, y ?? 0) ? a : b;
  });

function parsedInteger(text: string, bits: 'int' | 'uint'): Value {
  if (text === '') return 0;
  if (!(bits === 'int' ? /^[+-]?\d+$/ : /^\d+$/).test(text)) throw new Error('the text is not an integer');
  const value = BigInt(text.replace(/^\+/, ''));
  const fits = bits === 'int' ? BigInt.asIntN(64, value) : BigInt.asUintN(64, value);
  if (fits !== value) throw new Error('the number does not fit into 64 bits');
  return intValue(value);
}

/** Parses a decimal float like Go's `strconv.ParseFloat`. Returns undefined if it is invalid or out of range. */
export function parseGoFloat(written: string): number | undefined {
  const text = written.replace(/(?<=\d)_(?=\d)/g, '');
  if (/^[+-]?(\d+(?:\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text)) {
    const value = Number(text);
    return Number.isFinite(value) ? value : undefined;
  }
  const special = /^([+-]?)(inf|infinity|nan)$/i.exec(text);
  if (!special) return undefined;
  if (/nan/i.test(text)) return Number.NaN;
  return special[1] === '-' ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}

function parsedBool(text: string): boolean {
  const value = text === '' ? false : parseGoBool(text);
  if (value === undefined) throw new Error('the text is neither true nor false');
  return value;
}

function loopBound(value: Value): bigint {
  if (isWhole(value)) return BigInt(value);
  if (typeof value === 'string') return BigInt(parsedInteger(value, 'int') as number);
  throw new Error(`expected an integer; got ${typeName(value)}`);
}

function loop(...bounds: readonly Value[]): readonly Value[] {
  const [from = 0n, to = 0n] = (bounds.length === 1 ? [0, ...bounds] : bounds).map(loopBound);
  if (to <= from) return [];
  checkListLength(Number(to - from));
  const first = Number(from);
  return Array.from({ length: Number(to - from) }, (_, i) =>
    Number.isSafeInteger(first + i) ? first + i : intValue(from + BigInt(i)),
  );
}

/** Numbers and texts of one kind only: `in (parseJSON "[1]") 1` is false, for the first is a float. */
function isSame(item: Value, value: Value): boolean {
  if (isWhole(item)) return isWhole(value) && item === value;
  if (item instanceof GoFloat) return value instanceof GoFloat && item.value === value.value;
  return typeof item === 'string' && item === value;
}

function contains(of: Value, value: Value): boolean {
  if (isList(of)) return of.some((item) => isSame(item, value));
  return typeof of === 'string' && typeof value === 'string' && of.includes(value);
}

const some = (of: { readonly atEnd: boolean; readonly stopsAt: boolean }): TemplateFunction =>
  defineFunction(2, (wanted, list) => {
    const found = listArg(wanted).some((value) => contains(list, value) === of.stopsAt);
    return found ? !of.atEnd : of.atEnd;
  });

/** consul-template's functions for arithmetic, number parsing and list membership. */
export const numberFunctions: FunctionTable = {
  add: operation({ whole: (a, b) => a + b, float: (a, b) => a + b }),
  subtract: operation({ whole: (a, b) => a - b, float: (a, b) => a - b }),
  multiply: operation({ whole: (a, b) => a * b, float: (a, b) => a * b }),
  divide: operation({ whole: divided, float: (a, b) => a / b }),
  modulo: operation({ whole: remainder }),
  minimum: chosen((a, b) => a < b),
  maximum: chosen((a, b) => a > b),
  parseBool: defineStringFunction(1, (text = '') => parsedBool(text)),
  parseInt: defineStringFunction(1, (text = '') => parsedInteger(text, 'int')),
  parseUint: defineStringFunction(1, (text = '') => parsedInteger(text, 'uint')),
  parseFloat: defineStringFunction(1, (text = '') => {
    const value = text === '' ? 0 : parseGoFloat(text);
    if (value === undefined) throw new Error('the text is not a number');
    return new GoFloat(value);
  }),
  loop: defineFunction([1, 2], loop),
  in: defineFunction(2, contains),
  contains: defineFunction(2, (value, of) => contains(of, value)),
  containsAll: some({ atEnd: true, stopsAt: false }),
  containsAny: some({ atEnd: false, stopsAt: true }),
  containsNone: some({ atEnd: true, stopsAt: true }),
  containsNotAll: some({ atEnd: false, stopsAt: false }),
};
