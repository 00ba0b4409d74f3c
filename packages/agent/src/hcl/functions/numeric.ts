// SPDX-License-Identifier: MPL-2.0
// abs ceil floor log max min parseint pow signum

import { toText } from '../value/convert.ts';
import {
  calculate,
  compareNumbers,
  fromBigInt,
  fromDouble,
  type HclNumber,
  roundWhole,
} from '../value/number.ts';
import { isStructure } from '../value/value.ts';
import { any, define, defineVariadic, number } from './define.ts';
import { ArgumentError, FunctionError, type FunctionSpec } from './spec.ts';

/** Maximum length in characters of a string passed to HCL's `parseint`. Longer strings are an error. */
const maxIntegerLength = 2000;

const digits = '0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';

/** HCL's numeric functions. */
export const numericFunctions: readonly FunctionSpec[] = [
  define('abs', [number('num')], (args) => largest([args.exact(0), negated(args.exact(0))])),
  define('ceil', [number('num')], (args) => roundWhole('up', args.exact(0))),
  define('floor', [number('num')], (args) => roundWhole('down', args.exact(0))),
  define('signum', [number('num')], (args) => Math.sign(args.number(0))),
  define('log', [number('num'), number('base')], (args) => logarithm(args.number(0), args.number(1))),
  define('pow', [number('num'), number('power')], (args) => finite(args.number(0) ** args.number(1))),
  defineVariadic('max', [number('numbers')], (args) => largest(args.values as HclNumber[])),
  defineVariadic('min', [number('numbers')], (args) =>
    negated(largest((args.values as HclNumber[]).map(negated))),
  ),
  define('parseint', [any('number'), number('base')], (args) => {
    const value = args.any(0);
    if (isStructure(value) || value === null || typeof value === 'boolean') {
      throw new ArgumentError(0, 'a string or a number is required');
    }
    return parseInteger(toText(value), args.number(1));
  }),
];

function finite(value: number): HclNumber {
  const number = fromDouble(value);
  if (number !== undefined) return number;
  throw new FunctionError('the result is not a finite number');
}

function logarithm(value: number, base: number): HclNumber {
  if (base === 2) return finite(Math.log2(value));
  if (base === 10) return finite(Math.log10(value));
  // The quotient of two logarithms is off in its last digits: log(27, 3) is 3.
  return finite(Number((Math.log(value) / Math.log(base)).toPrecision(15)));
}

function largest(numbers: readonly HclNumber[]): HclNumber {
  const first = numbers[0];
  if (first === undefined) throw new FunctionError('must pass at least one number');
  return numbers.reduce((a, b) => (compareNumbers(a, b) < 0 ? b : a), first);
}

function negated(value: HclNumber): HclNumber {
  return calculate('-', 0, value) ?? value;
}

function parseInteger(input: string, base: number): HclNumber {
  if (!Number.isInteger(base) || base < 2 || base > 62) {
    throw new ArgumentError(1, 'base must be a whole number between 2 and 62 inclusive');
  }
  const sign = input.startsWith('-') ? -1n : 1n;
  if (input.length > maxIntegerLength) throw new ArgumentError(0, 'the text is too long for a number');
  const body = input.replace(/^[+-]/, '');
  const wanted = base <= 36 ? body.toLowerCase() : body;
  let value = 0n;
  for (const character of wanted) {
    const digit = digits.indexOf(character);
    if (digit < 0 || digit >= base) {
      throw new ArgumentError(0, `cannot parse ${JSON.stringify(input)} as a base ${base} integer`);
    }
    value = value * BigInt(base) + BigInt(digit);
  }
  const result = body === '' ? undefined : fromBigInt(sign * value);
  if (result !== undefined) return result;
  throw new ArgumentError(0, `cannot parse ${JSON.stringify(input)} as a base ${base} integer`);
}
