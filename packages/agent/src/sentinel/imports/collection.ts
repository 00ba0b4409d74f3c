// SPDX-License-Identifier: MPL-2.0
// The `collection` import.

import { valuesEqual } from '../value/equal.ts';
import {
  type CallContext,
  FunctionValue,
  ListValue,
  MapValue,
  sizeOf,
  stringSteps,
  typeOf,
  Undefined,
  type Value,
  valueOfKey,
} from '../value/value.ts';
import { nativeObject, type PolicyImport, valueFunction } from './define.ts';

const fields = {
  filter: valueFunction(
    'collection.filter',
    [2, 2],
    (caller, items = null, test = null) =>
      new ListValue(
        elements(caller, items)
          .filter((pair) => holds(caller, test, pair))
          .map(([value]) => value),
      ),
  ),
  reject: valueFunction(
    'collection.reject',
    [2, 2],
    (caller, items = null, test = null) =>
      new ListValue(
        elements(caller, items)
          .filter((pair) => !holds(caller, test, pair))
          .map(([value]) => value),
      ),
  ),
  find: valueFunction('collection.find', [2, 2], (caller, items = null, test = null) => {
    const found = elements(caller, items).find((pair) => holds(caller, test, pair));
    return found ? found[0] : new Undefined(caller.at);
  }),
  matches: valueFunction(
    'collection.matches',
    [2, 2],
    (caller, items = null, partial = null) =>
      new ListValue(
        elements(caller, items)
          .map(([value]) => value)
          .filter((value) => hasPart(caller, value, partial)),
      ),
  ),
  reduce: valueFunction('collection.reduce', [2, 3], reduce),
};

/** Sentinel's `collection` import: filter, find and reduce over lists and maps. */
export const collection: PolicyImport = () => nativeObject('collection', fields);

/** Value, and index or key. */
function elements(caller: CallContext, items: Value): (readonly [Value, Value])[] {
  if (items instanceof ListValue || items instanceof MapValue) caller.charge(sizeOf(items));
  if (items instanceof ListValue) return items.items.map((item, i) => [item, BigInt(i)] as const);
  if (items instanceof MapValue)
    return [...items.entries].map(([key, value]) => [value, valueOfKey(key)] as const);
  return caller.fail(`this needs a list or a map, not ${typeOf(items)}`);
}

/** Calls a callback with only as many arguments as it declares. */
function asked(caller: CallContext, callee: Value, args: readonly Value[]): Value {
  return caller.call(
    callee,
    callee instanceof FunctionValue ? args.slice(0, callee.code.params.length) : args,
  );
}

function holds(caller: CallContext, test: Value, pair: readonly [Value, Value]): boolean {
  return asked(caller, test, pair) === true;
}

function hasPart(caller: CallContext, value: Value, part: Value): boolean {
  caller.charge(1);
  if (!(part instanceof MapValue)) return valuesEqual(value, part, caller);
  if (!(value instanceof MapValue)) return false;
  for (const [key, item] of part.entries) {
    caller.charge(stringSteps(key));
    const own = value.entries.get(key);
    if (own === undefined || !hasPart(caller, own, item)) return false;
  }
  return true;
}

function reduce(caller: CallContext, items: Value = null, add: Value = null, initial?: Value): Value {
  const pairs = elements(caller, items);
  const [first] = pairs;
  if (initial === undefined && !first) return new Undefined(caller.at);
  const rest = initial === undefined ? pairs.slice(1) : pairs;
  return rest.reduce<Value>((sum, pair) => asked(caller, add, [sum, ...pair]), initial ?? first?.[0] ?? null);
}
