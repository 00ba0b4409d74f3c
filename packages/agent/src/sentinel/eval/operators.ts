// SPDX-License-Identifier: MPL-2.0
// Binary operators. An undefined operand propagates, keeping the position where it originated.

import type { ArithmeticOperator, ComparisonOperator } from '../syntax/ast.ts';
import { compareValues, valuesEqual } from '../value/equal.ts';
import {
  int64,
  isNumber,
  keyOf,
  ListValue,
  MapValue,
  searchSteps,
  stringSteps,
  typeOf,
  Undefined,
  type Value,
} from '../value/value.ts';
import type { OperatorContext } from './operator-context.ts';

/** Applies a Sentinel arithmetic operator. `+` also concatenates strings and lists. */
export function arithmetic(
  operator: ArithmeticOperator,
  left: Value,
  right: Value,
  on: OperatorContext,
): Value {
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

function numbers(
  operator: ArithmeticOperator,
  left: bigint | number,
  right: bigint | number,
  on: OperatorContext,
): Value {
  if (typeof left === 'bigint' && typeof right === 'bigint') {
    if (right === 0n && (operator === '/' || operator === '%')) return on.fail('division by zero');
    return int64(integers(operator, left, right));
  }
  const a = Number(left);
  const b = Number(right);
  if (operator === '+') return a + b;
  if (operator === '-') return a - b;
  if (operator === '*') return a * b;
  return operator === '/' ? a / b : a % b;
}

function integers(operator: ArithmeticOperator, a: bigint, b: bigint): bigint {
  if (operator === '+') return a + b;
  if (operator === '-') return a - b;
  if (operator === '*') return a * b;
  return operator === '/' ? a / b : a % b;
}

/** Applies a Sentinel comparison operator, including `contains`, `in` and `matches`. */
export function compare(operator: ComparisonOperator, left: Value, right: Value, on: OperatorContext): Value {
  if (left instanceof Undefined) return left;
  if (right instanceof Undefined) return right;
  switch (operator) {
    case 'is':
      return valuesEqual(left, right, on);
    case 'is not':
      return !valuesEqual(left, right, on);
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
      return ordered(operator, compareValues(left, right, on)) ?? on.undefined();
  }
}

function ordered(operator: '<' | '<=' | '>' | '>=', sign: number | undefined): boolean | undefined {
  if (sign === undefined) return undefined;
  if (operator === '<') return sign < 0;
  if (operator === '<=') return sign <= 0;
  return operator === '>' ? sign > 0 : sign >= 0;
}

function contains(collection: Value, value: Value, on: OperatorContext): boolean {
  if (collection instanceof ListValue) {
    on.charge(collection.items.length >> 2);
    return collection.items.some((item) => valuesEqual(item, value, on));
  }
  if (collection instanceof MapValue) {
    on.charge(stringSteps(value));
    const key = keyOf(value);
    return key !== undefined && collection.entries.has(key);
  }
  if (typeof collection !== 'string') return on.fail(`${typeOf(collection)} can't contain anything`);
  if (typeof value !== 'string') return on.fail(`a string can't contain ${typeOf(value)}`);
  on.chargeText(collection.length);
  on.charge(searchSteps(collection, value));
  return collection.includes(value);
}

/** Matches anywhere in the string, unless the pattern is anchored. */
function matches(text: Value, pattern: Value, on: OperatorContext): boolean {
  if (typeof text !== 'string' || typeof pattern !== 'string')
    return on.fail(`"matches" needs two strings, not ${typeOf(text)} and ${typeOf(pattern)}`);
  return on.matches(text, pattern);
}
