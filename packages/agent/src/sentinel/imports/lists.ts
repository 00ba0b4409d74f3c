// SPDX-License-Identifier: MPL-2.0
// collection/lists

import { valuesEqual } from '../value/equal.ts';
import { type CallContext, isNumber, ListValue, typeOf, type Value } from '../value/value.ts';
import { nativeObject, type PolicyImport, valueFunction } from './define.ts';

/** Most lists that one call accepts. */
const most = 100;

const ofLists = (
  name: string,
  least: number,
  run: (caller: CallContext, lists: readonly Value[][]) => Value[],
): Value =>
  valueFunction(
    `lists.${name}`,
    [least, most],
    (caller, ...values) =>
      new ListValue(
        run(
          caller,
          values.map((value) => itemsOf(caller, value)),
        ),
      ),
  );

const difference = ofLists('difference', 1, (caller, [first = [], ...others]) => {
  const known = others.flat();
  return first.filter((item) => !has(caller, known, item));
});

const fields = {
  concat: ofLists('concat', 2, (_, lists) => lists.flat()),
  difference,
  diff: difference,
  intersection: ofLists('intersection', 1, (caller, [first = [], ...others]) =>
    unique(
      caller,
      first.filter((item) => others.every((other) => has(caller, other, item))),
    ),
  ),
  union: ofLists('union', 1, (caller, lists) => unique(caller, lists.flat())),
  sum: valueFunction('lists.sum', [1, 1], (caller, list = null) =>
    itemsOf(caller, list).reduce<number>(
      (sum, item) =>
        isNumber(item) ? sum + Number(item) : caller.fail(`lists.sum can't add ${typeOf(item)}`),
      0,
    ),
  ),
  sort: valueFunction(
    'lists.sort',
    [2, 2],
    (caller, list = null, by = null) =>
      new ListValue(
        itemsOf(caller, list).toSorted((a, b) => {
          const sign = caller.call(by, [a, b]);
          return typeof sign === 'bigint' ? Number(sign) : caller.fail('the function must return -1, 0 or 1');
        }),
      ),
  ),
};

/** Sentinel's `collection/lists` import: set operations, sum and sort. */
export const lists: PolicyImport = () => nativeObject('collection/lists', fields);

function itemsOf(caller: CallContext, value: Value): Value[] {
  if (!(value instanceof ListValue)) return caller.fail(`this needs a list, not ${typeOf(value)}`);
  caller.charge(value.items.length);
  return value.items;
}

function has(caller: CallContext, items: readonly Value[], item: Value): boolean {
  caller.charge(items.length >> 2);
  return items.some((other) => valuesEqual(other, item, caller));
}

function unique(caller: CallContext, items: readonly Value[]): Value[] {
  const kept: Value[] = [];
  for (const item of items) if (!has(caller, kept, item)) kept.push(item);
  return kept;
}
