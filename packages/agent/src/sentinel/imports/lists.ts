// SPDX-License-Identifier: MPL-2.0
// collection/lists

import { equal } from '../value/equal.ts';
import { type Caller, isNumber, ListValue, typeOf, type Value } from '../value/value.ts';
import { type Import, objectOf, ofValues } from './define.ts';

/** Lists in one call. */
const most = 100;

const ofLists = (
  name: string,
  least: number,
  run: (caller: Caller, lists: readonly Value[][]) => Value[],
): Value =>
  ofValues(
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
  sum: ofValues('lists.sum', [1, 1], (caller, list = null) =>
    itemsOf(caller, list).reduce<number>(
      (sum, item) =>
        isNumber(item) ? sum + Number(item) : caller.fail(`lists.sum can't add ${typeOf(item)}`),
      0,
    ),
  ),
  sort: ofValues(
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

export const lists: Import = () => objectOf('collection/lists', fields);

function itemsOf(caller: Caller, value: Value): Value[] {
  if (!(value instanceof ListValue)) return caller.fail(`this needs a list, not ${typeOf(value)}`);
  caller.charge(value.items.length);
  return value.items;
}

function has(caller: Caller, items: readonly Value[], item: Value): boolean {
  caller.charge(items.length >> 2);
  return items.some((other) => equal(other, item, caller));
}

function unique(caller: Caller, items: readonly Value[]): Value[] {
  const kept: Value[] = [];
  for (const item of items) if (!has(caller, kept, item)) kept.push(item);
  return kept;
}
