// SPDX-License-Identifier: MPL-2.0
// The `decimal` import.

import { Decimal as Library } from 'decimal.js';
import { getOwn } from '#base';
import { type CallContext, int64, NativeFunction, NativeObject, typeOf, type Value } from '../value/value.ts';
import { type PolicyImport, valueFunction } from './define.ts';

/** Precision and exponent range. Values outside the range become 0 or infinity. */
const Decimal = Library.clone({ precision: 100, maxE: 10_000, minE: -10_000, toExpPos: 100, toExpNeg: -100 });
/** Steps of one operation. */
const operationSteps = 500;
/** Additional steps of the operations that iterate: they take milliseconds. */
const iterationSteps = 5_000;
const iterating: ReadonlySet<string> = new Set(['power', 'modulo', 'exp', 'ln', 'log10']);
/** Steps for reading a field of a number, which may format all of its digits. */
const fieldSteps = 50;
/** Maximum length in characters of a string that Sentinel converts to a decimal. Longer strings are a runtime error. */
const maxDecimalLength = 1_000;

const numberOf = new WeakMap<NativeObject, Library>();

const aliases: Readonly<Record<string, string>> = {
  lt: 'less_than',
  lte: 'less_than_or_equals',
  gt: 'greater_than',
  gte: 'greater_than_or_equals',
  sub: 'subtract',
  mul: 'multiply',
  div: 'divide',
  mod: 'modulo',
  rem: 'modulo',
  remainder: 'modulo',
  pow: 'power',
  loge: 'ln',
  log: 'log10',
  sqrt: 'square_root',
  ceil: 'ceiling',
  abs: 'absolute',
  neg: 'negate',
  inf: 'infinity',
  is_inf: 'is_infinite',
  isinf: 'is_infinite',
  isinfinite: 'is_infinite',
  isnan: 'is_nan',
};

const tests: Readonly<Record<string, (a: Library, b: Library) => boolean>> = {
  is: (a, b) => a.eq(b),
  is_not: (a, b) => !a.eq(b),
  less_than: (a, b) => a.lt(b),
  less_than_or_equals: (a, b) => a.lte(b),
  greater_than: (a, b) => a.gt(b),
  greater_than_or_equals: (a, b) => a.gte(b),
};
const binary: Readonly<Record<string, (a: Library, b: Library) => Library>> = {
  add: (a, b) => a.add(b),
  subtract: (a, b) => a.sub(b),
  multiply: (a, b) => a.mul(b),
  divide: (a, b) => a.div(b),
  modulo: (a, b) => a.mod(b),
  power: (a, b) => a.pow(b),
};
const unary: Readonly<Record<string, (a: Library) => Library>> = {
  exp: (a) => a.exp(),
  ln: (a) => a.ln(),
  log10: (a) => a.log(10),
  square_root: (a) => a.sqrt(),
  ceiling: (a) => a.ceil(),
  floor: (a) => a.floor(),
  absolute: (a) => a.abs(),
  negate: (a) => a.neg(),
};
const parts: Readonly<Record<string, (a: Library) => Value>> = {
  string: (a) => a.toString(),
  sign: (a) => BigInt(a.isZero() || a.isNaN() ? 0 : a.isNegative() ? -1 : 1),
  coefficient: (a) => a.toExponential().replace(/[-.]|e.*/g, ''),
  exponent: (a) => BigInt(a.isFinite() ? a.e - a.precision() + 1 : 0),
  float: (a) => a.toNumber(),
  // With 64 trailing zeros, a number is a multiple of 2^64.
  int: (a) => (a.isFinite() && a.e - a.precision() < 64 ? int64(BigInt(a.trunc().toFixed())) : 0n),
};

const fields: Readonly<Record<string, Value>> = {
  new: valueFunction('decimal.new', [1, 1], (caller, value = null) => made(read(caller, value))),
  nan: made(new Decimal(Number.NaN)),
  infinity: valueFunction('decimal.infinity', [0, 1], (caller, sign = 1n) =>
    made(new Decimal(read(caller, sign).isNegative() ? '-Infinity' : 'Infinity')),
  ),
  is_nan: valueFunction('decimal.is_nan', [1, 1], (caller, value = null) => read(caller, value).isNaN()),
  is_infinite: valueFunction('decimal.is_infinite', [1, 1], (caller, value = null) => {
    const number = read(caller, value);
    return !number.isFinite() && !number.isNaN();
  }),
};

/** Sentinel's `decimal` import: decimal arithmetic with 100 significant digits. */
export const decimal: PolicyImport = () => new NativeObject('decimal', (name) => getOwn(fields, plain(name)));

function plain(name: string): string {
  return getOwn(aliases, name) ?? name;
}

function read(caller: CallContext, value: Value): Library {
  caller.charge(operationSteps);
  const known = value instanceof NativeObject ? numberOf.get(value) : undefined;
  if (known) return known;
  if (!['bigint', 'number', 'string'].includes(typeof value))
    return caller.fail(`decimal needs a number, not ${typeOf(value)}`);
  if (String(value).length > maxDecimalLength)
    return caller.fail(`decimal takes at most ${maxDecimalLength} characters`);
  try {
    return new Decimal(String(value));
  } catch {
    return caller.fail(`${JSON.stringify(String(value))} is not a number`);
  }
}

function made(number: Library): NativeObject {
  const field = (given: string): Value | undefined => {
    const name = plain(given);
    const extraSteps = iterating.has(name) ? iterationSteps : 0;
    const part = getOwn(parts, name);
    if (part) return part(number);
    const test = getOwn(tests, name);
    if (test)
      return valueFunction(`decimal.${name}`, [1, 1], (caller, other = null) =>
        test(number, read(caller, other)),
      );
    const two = getOwn(binary, name);
    if (two)
      return valueFunction(`decimal.${name}`, [1, 1], (caller, other = null) => {
        caller.charge(extraSteps);
        return made(two(number, read(caller, other)));
      });
    const one = getOwn(unary, name);
    return (
      one &&
      new NativeFunction(`decimal.${name}`, [0, 0], (_, caller) => {
        caller.charge(operationSteps + extraSteps);
        return made(one(number));
      })
    );
  };
  const value = new NativeObject('decimal', field, fieldSteps);
  numberOf.set(value, number);
  return value;
}
