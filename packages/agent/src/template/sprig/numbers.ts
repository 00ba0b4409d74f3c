// SPDX-License-Identifier: MPL-2.0
// sprig's numeric functions. They convert anything that looks like a number, and treat everything else as zero.

import { defineFunction, intArg, stringArg, variadic } from '../values/arguments.ts';
import { checkListLength } from '../values/limits.ts';
import {
  type FunctionTable,
  GoFloat,
  GoNumber,
  intValue,
  type TemplateFunction,
  type Value,
} from '../values/value.ts';

/** Converts a value to an integer as sprig does. Strings are parsed like Go literals (0x10, 017); invalid ones give 0. */
export function int64Of(value: Value): bigint {
  if (typeof value === 'number' || typeof value === 'bigint') return BigInt(value);
  if (typeof value === 'boolean') return value ? 1n : 0n;
  if (value instanceof GoFloat) return Number.isFinite(value.value) ? BigInt(Math.trunc(value.value)) : 0n;
  const written = value instanceof GoNumber ? value.text : value;
  if (typeof written !== 'string') return 0n;
  const text = written.replace(/(?<=[\dA-Fa-f])_(?=[\dA-Fa-f])/g, '');
  const match = /^([+-]?)(0[xX][0-9a-fA-F]+|0[oO]?[0-7]+|0[bB][01]+|0|[1-9]\d*)(?:\.0+)?$/.exec(text);
  if (!match) return 0n;
  const digits = (match[2] ?? '').replace(/^0(?=[0-7])/, '0o');
  return (match[1] === '-' ? -1n : 1n) * BigInt(digits);
}

/** Converts a value to a float as sprig does. Anything that is not numeric gives 0. */
export function float64Of(value: Value): number {
  if (value instanceof GoFloat) return value.value;
  if (typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean')
    return Number(value);
  const text = value instanceof GoNumber ? value.text : value;
  return typeof text === 'string' && /^[+-]?(\d+(?:\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text)
    ? Number(text)
    : 0;
}

const wrap = (value: bigint): Value => intValue(BigInt.asIntN(64, value));

const folded = (call: (a: bigint, b: bigint) => bigint): TemplateFunction =>
  defineFunction([1, variadic], (first, ...others) => wrap(others.map(int64Of).reduce(call, int64Of(first))));

const pair = (call: (a: bigint, b: bigint) => bigint): TemplateFunction =>
  defineFunction(2, (a, b) => {
    const x = int64Of(a);
    const y = int64Of(b);
    return wrap(call(x, y));
  });

function larger(a: bigint, b: bigint): bigint {
  if (a < b) return b;
  return a;
}

function notZero(value: bigint): bigint {
  if (value === 0n) throw new Error('integer divide by zero');
  return value;
}

interface Decimal {
  readonly digits: bigint;
  /** digits behind the point */
  readonly scale: number;
}

/** As it is written: 0.1 is a tenth. */
function decimalOf(value: number): Decimal {
  if (!Number.isFinite(value)) throw new Error('the number is not finite');
  const [mantissa = '0', power = '0'] = value.toExponential().split('e');
  const fraction = mantissa.split('.')[1] ?? '';
  const scale = fraction.length - Number(power);
  const digits = BigInt(mantissa.replace('.', ''));
  return scale >= 0 ? { digits, scale } : { digits: digits * 10n ** BigInt(-scale), scale: 0 };
}

const numberOf = ({ digits, scale }: Decimal): number => Number(`${digits}e${-scale}`);

function aligned(a: Decimal, b: Decimal): { readonly a: bigint; readonly b: bigint; readonly scale: number } {
  const scale = Math.max(a.scale, b.scale);
  const at = (of: Decimal): bigint => of.digits * 10n ** BigInt(scale - of.scale);
  return { a: at(a), b: at(b), scale };
}

const plus = (a: Decimal, b: Decimal, sign = 1n): Decimal => {
  const same = aligned(a, b);
  return { digits: same.a + sign * same.b, scale: same.scale };
};

/** 16 digits behind the point, the last one rounded. */
function quotient(a: Decimal, b: Decimal): Decimal {
  const same = aligned(a, b);
  const raised = (same.a * 10n ** 17n) / notZero(same.b);
  return { digits: (raised + (raised < 0n ? -5n : 5n)) / 10n, scale: 16 };
}

const decimals = (first: number | undefined, call: (a: Decimal, b: Decimal) => Decimal): TemplateFunction =>
  defineFunction([first === undefined ? 1 : 0, variadic], (...values) => {
    const numbers = values.map((value) => decimalOf(float64Of(value)));
    const start = first === undefined ? (numbers.shift() ?? decimalOf(0)) : decimalOf(first);
    return new GoFloat(numberOf(numbers.reduce(call, start)));
  });

const floats = (call: (...numbers: readonly number[]) => number): TemplateFunction =>
  defineFunction([1, variadic], (...values) => new GoFloat(call(...values.map(float64Of))));

function rounded(value: number, places: number, from: number): number {
  const power = 10 ** places;
  const moved = value * power;
  return (moved % 1 >= from ? Math.ceil(moved) : Math.floor(moved)) / power;
}

function steps(from: number, to: number, step: number): readonly number[] {
  if (step === 0 || to === from || to > from !== step > 0) return [];
  const count = Math.ceil((to - from) / step);
  checkListLength(count);
  return Array.from({ length: count }, (_, i) => from + i * step);
}

/** `seq 5`, `seq 0 2`, `seq 0 2 10` with the step in the middle */
function sequence(...values: readonly Value[]): string {
  const given = values.map(intArg);
  const [from = 1, to = 0] = given.length === 1 ? [1, given[0]] : [given[0], given.at(-1)];
  if (given.length === 0 || given.length > 3) return '';
  const direction = to < from ? -1 : 1;
  const step = given.length === 3 ? (given[1] ?? 0) : direction;
  return steps(from, to + direction, step).join(' ');
}

/** sprig's integer, float and sequence functions. */
export const numberFunctions: FunctionTable = {
  atoi: defineFunction(1, (text) => (/^[+-]?\d+$/.test(stringArg(text)) ? wrap(BigInt(stringArg(text))) : 0)),
  int: defineFunction(1, (value) => wrap(int64Of(value))),
  int64: defineFunction(1, (value) => wrap(int64Of(value))),
  float64: defineFunction(1, (value) => new GoFloat(float64Of(value))),
  toDecimal: defineFunction(1, (value) => {
    const text = typeof value === 'string' ? value : String(int64Of(value));
    return /^[+-]?[0-7]+$/.test(text) ? Number.parseInt(text, 8) : 0;
  }),
  add: defineFunction([0, variadic], (...values) => wrap(values.map(int64Of).reduce((a, b) => a + b, 0n))),
  add1: defineFunction(1, (value) => wrap(int64Of(value) + 1n)),
  sub: pair((a, b) => a - b),
  mul: folded((a, b) => BigInt.asIntN(64, a * b)),
  div: pair((a, b) => a / notZero(b)),
  mod: pair((a, b) => a % notZero(b)),
  max: folded(larger),
  biggest: folded(larger),
  min: folded((a, b) => -larger(-a, -b)),
  add1f: decimals(1, (a, b) => plus(a, b)),
  addf: decimals(0, (a, b) => plus(a, b)),
  subf: decimals(undefined, (a, b) => plus(a, b, -1n)),
  mulf: decimals(undefined, (a, b) => ({ digits: a.digits * b.digits, scale: a.scale + b.scale })),
  divf: decimals(undefined, quotient),
  maxf: floats(Math.max),
  minf: floats(Math.min),
  ceil: floats((value = 0) => Math.ceil(value)),
  floor: floats((value = 0) => Math.floor(value)),
  round: defineFunction(
    [2, 3],
    (value, places, from) =>
      new GoFloat(rounded(float64Of(value), intArg(places), from === undefined ? 0.5 : float64Of(from))),
  ),
  until: defineFunction(1, (count) => steps(0, intArg(count), intArg(count) < 0 ? -1 : 1)),
  untilStep: defineFunction(3, (from, to, step) => steps(intArg(from), intArg(to), intArg(step))),
  seq: defineFunction([0, variadic], sequence),
};
