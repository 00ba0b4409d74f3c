// SPDX-License-Identifier: MPL-2.0
// Sentinel's built-in constants and functions.

import { maxPolicyOutput } from '../limits.ts';
import { toBool, toFloat, toInt, toStringValue } from '../value/convert.ts';
import { compareValues } from '../value/equal.ts';
import { formatPrintArguments } from '../value/format.ts';
import {
  type CallContext,
  keyOf,
  ListValue,
  MapValue,
  NativeFunction,
  stringSteps,
  typeOf,
  Undefined,
  type Value,
  valueOfKey,
} from '../value/value.ts';
import { Scope } from './scope.ts';

/** Maximum number of elements that Sentinel's `range` may create. More are a runtime error. */
const maxRange = 100_000n;

type Run = (caller: CallContext, ...args: Value[]) => Value;

const functions: Readonly<Record<string, readonly [least: number, most: number, run: Run]>> = {
  length: [1, 1, length],
  keys: [1, 1, (caller, of) => membersOf(caller, of, (map) => [...map.entries.keys()].map(valueOfKey))],
  values: [1, 1, (caller, of) => membersOf(caller, of, (map) => [...map.entries.values()])],
  append: [2, 2, append],
  delete: [2, 2, remove],
  range: [1, 3, range],
  compare: [2, 2, compare],
  int: [1, 1, conversion(toInt)],
  float: [1, 1, conversion(toFloat)],
  string: [1, 1, conversion(toStringValue)],
  bool: [1, 1, conversion(toBool)],
  print: [
    0,
    Number.POSITIVE_INFINITY,
    (caller, ...values) => {
      caller.print(values);
      return true;
    },
  ],
  error: [
    0,
    Number.POSITIVE_INFINITY,
    (caller, ...values) => caller.fail(formatPrintArguments(values, maxPolicyOutput, caller)),
  ],
};

/** The outermost scope of a Sentinel policy, which holds the read-only built-in constants and functions. */
export const builtins = new Scope();
builtins.declareConstant('true', true);
builtins.declareConstant('false', false);
builtins.declareConstant('null', null);
for (const [name, [least, most, run]] of Object.entries(functions))
  builtins.declareConstant(
    name,
    new NativeFunction(name, [least, most], (args, caller) => run(caller, ...args)),
  );

function conversion(convert: (value: Value) => Value | undefined): Run {
  return (caller, value = null) => {
    caller.charge(stringSteps(value) * 2);
    return convert(value) ?? (value instanceof Undefined ? value : new Undefined(caller.at));
  };
}

function length(caller: CallContext, of: Value = null): Value {
  if (of instanceof Undefined) return of;
  if (typeof of === 'string') {
    caller.charge(of.length >> 8);
    return BigInt(Buffer.byteLength(of));
  }
  if (of instanceof ListValue) return BigInt(of.items.length);
  return of instanceof MapValue ? BigInt(of.entries.size) : caller.fail(`${typeOf(of)} has no length`);
}

function membersOf(caller: CallContext, of: Value = null, members: (map: MapValue) => Value[]): Value {
  if (of instanceof Undefined) return of;
  if (!(of instanceof MapValue)) return caller.fail(`${typeOf(of)} has no keys: it must be a map`);
  caller.charge(of.entries.size);
  return new ListValue(members(of));
}

function append(caller: CallContext, list: Value = null, value: Value = null): Value {
  if (!(list instanceof ListValue)) return caller.fail(`"append" needs a list, not ${typeOf(list)}`);
  caller.beforeMutation(list);
  list.items.push(value);
  return new Undefined(caller.at);
}

function remove(caller: CallContext, map: Value = null, key: Value = null): Value {
  if (!(map instanceof MapValue)) return caller.fail(`"delete" needs a map, not ${typeOf(map)}`);
  caller.charge(stringSteps(key));
  const known = keyOf(key);
  caller.beforeMutation(map);
  if (known !== undefined) map.entries.delete(known);
  return new Undefined(caller.at);
}

function range(caller: CallContext, ...given: Value[]): Value {
  const numbers = given.map((each) =>
    typeof each === 'bigint' ? each : caller.fail('"range" needs whole numbers'),
  );
  const [start, end, step] = numbers.length === 1 ? [0n, numbers[0] ?? 0n, 1n] : [...numbers, 1n];
  if (start === undefined || end === undefined || step === undefined) return new ListValue([]);
  if (step === 0n) return caller.fail('the step of "range" must not be 0');
  const distance = step > 0n ? end - start : start - end;
  const size = step > 0n ? step : -step;
  const count = distance <= 0n ? 0n : (distance + size - 1n) / size;
  if (count > maxRange) return caller.fail(`"range" makes ${maxRange} elements at most`);
  caller.charge(Number(count));
  return new ListValue(Array.from({ length: Number(count) }, (_, i) => start + BigInt(i) * step));
}

function compare(caller: CallContext, a: Value = null, b: Value = null): Value {
  if (a instanceof Undefined) return a;
  if (b instanceof Undefined) return b;
  const sign = compareValues(a, b, caller);
  return sign === undefined
    ? caller.fail(`"compare" needs two numbers or two strings, not ${typeOf(a)} and ${typeOf(b)}`)
    : BigInt(Math.sign(sign));
}
