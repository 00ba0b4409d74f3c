// SPDX-License-Identifier: MPL-2.0
// sprig's list and dict functions. The `must…` variants are identical, because invalid input is always an error.

import {
  defineFunction,
  intArg,
  listArg,
  mapArg,
  mapFrom,
  stringArg,
  variadic,
} from '../values/arguments.ts';
import { checkListLength, maxTemplateCompared } from '../values/limits.ts';
import { mergeMaps } from '../values/merge.ts';
import {
  compareBytes,
  type FunctionTable,
  GoDuration,
  GoFloat,
  GoMap,
  GoNumber,
  GoStruct,
  isList,
  isNil,
  isTrue,
  type TemplateFunction,
  type Value,
} from '../values/value.ts';
import { int64Of } from './numbers.ts';
import { sprigToString } from './strings.ts';

/** Deep equality of template values, like Go's `reflect.DeepEqual`. */
export function isEqual(a: Value, b: Value): boolean {
  if (a === b) return true;
  if (isNil(a) || isNil(b)) return isNil(a) && isNil(b);
  if (isList(a)) return isList(b) && a.length === b.length && a.every((item, i) => isEqual(item, b[i]));
  if (a instanceof GoMap)
    return (
      b instanceof GoMap &&
      a.size === b.size &&
      [...a.entries].every(([k, v]) => b.has(k) && isEqual(v, b.get(k)))
    );
  if (a instanceof GoFloat) return b instanceof GoFloat && a.value === b.value;
  if (a instanceof GoNumber) return b instanceof GoNumber && a.text === b.text;
  if (a instanceof GoDuration) return b instanceof GoDuration && a.nanoseconds === b.nanoseconds;
  return a instanceof GoStruct && b instanceof GoStruct && a.text !== undefined && a.text === b.text;
}

const includes = (list: readonly Value[], value: Value): boolean => list.some((item) => isEqual(item, value));

function items(value: Value): readonly Value[] {
  if (isList(value)) return value;
  return listArg(isNil(value) ? 0 : value);
}

const onList = (call: (list: readonly Value[]) => Value): TemplateFunction =>
  defineFunction(1, (list) => call(items(list)));

function unique(list: readonly Value[]): readonly Value[] {
  const texts = new Set<Value>();
  const others: Value[] = [];
  return list.filter((item) => {
    const isSimple = item === null || typeof item !== 'object';
    if (isSimple ? texts.has(item) : includes(others, item)) return false;
    if (isSimple) texts.add(item);
    else others.push(item);
    if (others.length > maxTemplateCompared)
      throw new Error(`more than ${maxTemplateCompared} lists and maps can't be compared with each other`);
    return true;
  });
}

function chunked(size: number, list: readonly Value[]): readonly Value[] {
  if (size < 1) throw new Error('a chunk has at least one item');
  return Array.from({ length: Math.ceil(list.length / size) }, (_, i) =>
    list.slice(i * size, (i + 1) * size),
  );
}

const list = defineFunction([0, variadic], (...values) => values);
const push = defineFunction(2, (to, value) => [...items(to), value]);

const plainLists: FunctionTable = {
  append: push,
  push,
  prepend: defineFunction(2, (to, value) => [value, ...items(to)]),
  first: onList((all) => all[0]),
  last: onList((all) => all.at(-1)),
  rest: onList((all) => all.slice(1)),
  initial: onList((all) => all.slice(0, -1)),
  reverse: onList((all) => all.toReversed()),
  uniq: onList(unique),
  compact: onList((all) => all.filter(isTrue)),
  without: defineFunction([1, variadic], (from, ...others) =>
    items(from).filter((item) => !includes(others, item)),
  ),
  has: defineFunction(2, (value, of) => !isNil(of) && includes(items(of), value)),
  slice: defineFunction([1, variadic], (of, from, to) => {
    const all = items(of);
    const start = Number(int64Of(from));
    const end = to === undefined ? all.length : Number(int64Of(to));
    if (start < 0 || end > all.length || start > end) throw new Error('slice bounds out of range');
    return all.length === 0 ? undefined : all.slice(start, end);
  }),
  chunk: defineFunction(2, (size, of) => chunked(intArg(size), items(of))),
};

/** Both maps and lists are copied, as far down as they go. */
function copied(value: Value): Value {
  if (isList(value)) return value.map(copied);
  return value instanceof GoMap
    ? mapFrom([...value.entries].map(([k, v]) => [k, copied(v)] as const))
    : value;
}

/** Into the first map itself: others that hold it see the change. */
const merging = (overwrites: boolean): TemplateFunction =>
  defineFunction([1, variadic], (first, ...others) => {
    const into = mapArg(first);
    for (const other of others)
      for (const [key, value] of mergeMaps(into, mapArg(other), overwrites).entries) into.set(key, value);
    return into;
  });

function picked(of: Value, isWanted: (key: string) => boolean): GoMap {
  return mapFrom([...mapArg(of).entries].filter(([key]) => isWanted(key)));
}

function dug(...args: readonly Value[]): Value {
  const path = args.slice(0, -2).map(stringArg);
  let value = args.at(-1);
  for (const key of path) {
    const map = mapArg(value);
    if (!map.has(key)) return args.at(-2);
    value = map.get(key);
  }
  return value;
}

const sameWithMust: FunctionTable = {
  ...plainLists,
  deepCopy: defineFunction(1, copied),
  merge: merging(false),
  mergeOverwrite: merging(true),
};

const must = Object.fromEntries(
  Object.entries(sameWithMust).map(([name, known]) => [
    `must${name[0]?.toUpperCase()}${name.slice(1)}`,
    known,
  ]),
);

/** sprig's list and dict functions. */
export const collectionFunctions: FunctionTable = {
  ...sameWithMust,
  ...must,
  list,
  tuple: list,
  concat: defineFunction([0, variadic], (...lists) => {
    checkListLength(lists.reduce<number>((sum, each) => sum + items(each).length, 0));
    return lists.flatMap((each) => [...items(each)]);
  }),
  dict: defineFunction([0, variadic], (...pairs) =>
    mapFrom(
      Array.from({ length: Math.ceil(pairs.length / 2) }, (_, i) => [
        sprigToString(pairs[2 * i]),
        2 * i + 1 < pairs.length ? pairs[2 * i + 1] : '',
      ]),
    ),
  ),
  get: defineFunction(2, (of, key) => (mapArg(of).has(stringArg(key)) ? mapArg(of).get(stringArg(key)) : '')),
  set: defineFunction(3, (of, key, value) => {
    const map = mapArg(of);
    map.set(stringArg(key), value);
    return map;
  }),
  unset: defineFunction(2, (of, key) => {
    const map = mapArg(of);
    map.delete(stringArg(key));
    return map;
  }),
  hasKey: defineFunction(2, (of, key) => mapArg(of).has(stringArg(key))),
  // sorted: a file must not change by the order of a map
  keys: defineFunction([0, variadic], (...maps) =>
    maps.flatMap((map) => [...mapArg(map).entries.keys()]).sort(compareBytes),
  ),
  values: defineFunction(1, (map) => [...mapArg(map).entries.values()]),
  pick: defineFunction([1, variadic], (of, ...keys) => picked(of, (key) => keys.includes(key))),
  omit: defineFunction([1, variadic], (of, ...keys) => picked(of, (key) => !keys.includes(key))),
  pluck: defineFunction([1, variadic], (key, ...maps) =>
    maps.map(mapArg).flatMap((map) => (map.has(stringArg(key)) ? [map.get(stringArg(key))] : [])),
  ),
  dig: defineFunction([3, variadic], dug),
};
