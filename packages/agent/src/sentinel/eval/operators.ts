// SPDX-License-Identifier: MPL-2.0
// What operators make of two values. What is undefined stays so, with the place where it came up first.

import type { Arithmetic, Comparison } from '../syntax/ast.ts';
import { equal, order } from '../value/equal.ts';
import {
  int64,
  isNumber,
  keyOf,
  ListValue,
  MapValue,
  searchSteps,
  textSteps,
  typeOf,
  Undefined,
  type Value,
} from '../value/value.ts';
import type { Operating } from './operating.ts';

export function arithmetic(operator: Arithmetic, left: Value, right: Value, on: Operating): Value {
  if (left instanceof Undefined) return left;
  if (right instanceof Undefined) return right;
  if (isNumber(left) && isNumber(right)) return numbers(operator, left, right, on);
  if (operator === '+' && typeof left === 'string' && typeof right === 'string') {
    on.chargeText(left.length + right.length);
    return left + right;
  }
  if (operator === '+' && left instanceof ListValue && right instanceof ListValue) {
    on.charge(left.items.length + right.items.length);
    return new ListValue([...left.items, ...right.items]);
  }
  return on.fail(`"${operator}" can't take ${typeOf(left)} and ${typeOf(right)}: convert one of them`);
}

function numbers(operator: Arithmetic, left: bigint | number, right: bigint | number, on: Operating): Value {
  if (typeof left === 'bigint' && typeof right === 'bigint') {
    if (right === 0n && (operator === '/' || operator === '%')) return on.fail('division by zero');
    return int64(integers(operator, left, right));
  }
  const [a, b] = [Number(left), Number(right)];
  if (operator === '+') return a + b;
  if (operator === '-') return a - b;
  if (operator === '*') return a * b;
  return operator === '/' ? a / b : a % b;
}

function integers(operator: Arithmetic, a: bigint, b: bigint): bigint {
  if (operator === '+') return a + b;
  if (operator === '-') return a - b;
  if (operator === '*') return a * b;
  return operator === '/' ? a / b : a % b;
}

export function compare(operator: Comparison, left: Value, right: Value, on: Operating): Value {
  if (left instanceof Undefined) return left;
  if (right instanceof Undefined) return right;
  switch (operator) {
    case 'is':
      return equal(left, right, on);
    case 'is not':
      return !equal(left, right, on);
    case 'contains':
      return contains(left, right, on);
    case 'not contains':
      return !contains(left, right, on);
    case 'in':
      return contains(right, left, on);
    case 'not in':
      return !contains(right, left, on);
    case 'matches':
      return matches(left, right, on);
    case 'not matches':
      return !matches(left, right, on);
    default:
      return ordered(operator, order(left, right, on)) ?? on.undefined();
  }
}

function ordered(operator: '<' | '<=' | '>' | '>=', sign: number | undefined): boolean | undefined {
  if (sign === undefined) return undefined;
  if (operator === '<') return sign < 0;
  if (operator === '<=') return sign <= 0;
  return operator === '>' ? sign > 0 : sign >= 0;
}

function contains(collection: Value, value: Value, on: Operating): boolean {
  if (collection instanceof ListValue) {
    on.charge(collection.items.length >> 2);
    return collection.items.some((item) => equal(item, value, on));
  }
  if (collection instanceof MapValue) {
    on.charge(textSteps(value));
    const key = keyOf(value);
    return key !== undefined && collection.entries.has(key);
  }
  if (typeof collection !== 'string') return on.fail(`${typeOf(collection)} can't contain anything`);
  if (typeof value !== 'string') return on.fail(`a text can't contain ${typeOf(value)}`);
  on.chargeText(collection.length);
  on.charge(searchSteps(collection, value));
  return collection.includes(value);
}

/** Anywhere in the text: `^` and `$` hold the ends. */
function matches(text: Value, pattern: Value, on: Operating): boolean {
  if (typeof text !== 'string' || typeof pattern !== 'string')
    return on.fail(`"matches" needs two texts, not ${typeOf(text)} and ${typeOf(pattern)}`);
  return on.matches(text, pattern);
}
