// SPDX-License-Identifier: MPL-2.0
// collection: what functions say of the elements of lists and maps.

import { equal } from '../value/equal.ts';
import {
  type Caller,
  FunctionValue,
  ListValue,
  MapValue,
  sizeOf,
  textSteps,
  typeOf,
  Undefined,
  type Value,
  valueOfKey,
} from '../value/value.ts';
import { type Import, objectOf, ofValues } from './define.ts';

const fields = {
  filter: ofValues(
    'collection.filter',
    [2, 2],
    (caller, items = null, test = null) =>
      new ListValue(
        elements(caller, items)
          .filter((pair) => holds(caller, test, pair))
          .map(([value]) => value),
      ),
  ),
  reject: ofValues(
    'collection.reject',
    [2, 2],
    (caller, items = null, test = null) =>
      new ListValue(
        elements(caller, items)
          .filter((pair) => !holds(caller, test, pair))
          .map(([value]) => value),
      ),
  ),
  find: ofValues('collection.find', [2, 2], (caller, items = null, test = null) => {
    const found = elements(caller, items).find((pair) => holds(caller, test, pair));
    return found ? found[0] : new Undefined(caller.at);
  }),
  matches: ofValues(
    'collection.matches',
    [2, 2],
    (caller, items = null, partial = null) =>
      new ListValue(
        elements(caller, items)
          .map(([value]) => value)
          .filter((value) => hasPart(caller, value, partial)),
      ),
  ),
  reduce: ofValues('collection.reduce', [2, 3], reduce),
};

export const collection: Import = () => objectOf('collection', fields);

/** Value, and index or key. */
function elements(caller: Caller, items: Value): (readonly [Value, Value])[] {
  if (items instanceof ListValue || items instanceof MapValue) caller.charge(sizeOf(items));
  if (items instanceof ListValue) return items.items.map((item, i) => [item, BigInt(i)] as const);
  if (items instanceof MapValue)
    return [...items.entries].map(([key, value]) => [value, valueOfKey(key)] as const);
  return caller.fail(`this needs a list or a map, not ${typeOf(items)}`);
}

/** Functions take as many arguments as they care for. */
function asked(caller: Caller, callee: Value, args: readonly Value[]): Value {
  return caller.call(
    callee,
    callee instanceof FunctionValue ? args.slice(0, callee.code.params.length) : args,
  );
}

function holds(caller: Caller, test: Value, pair: readonly [Value, Value]): boolean {
  return asked(caller, test, pair) === true;
}

function hasPart(caller: Caller, value: Value, part: Value): boolean {
  caller.charge(1);
  if (!(part instanceof MapValue)) return equal(value, part, caller);
  if (!(value instanceof MapValue)) return false;
  for (const [key, item] of part.entries) {
    caller.charge(textSteps(key));
    const own = value.entries.get(key);
    if (own === undefined || !hasPart(caller, own, item)) return false;
  }
  return true;
}

function reduce(caller: Caller, items: Value = null, add: Value = null, initial?: Value): Value {
  const pairs = elements(caller, items);
  const [first] = pairs;
  if (initial === undefined && !first) return new Undefined(caller.at);
  const rest = initial === undefined ? pairs.slice(1) : pairs;
  return rest.reduce<Value>((sum, pair) => asked(caller, add, [sum, ...pair]), initial ?? first?.[0] ?? null);
}
