// SPDX-License-Identifier: MPL-2.0
// sprig's list and dict functions. The `must…` variants are identical, because invalid input is always an error.

import { listOf, many, mapFrom, mapOf, takes, textOf, wholeOf } from '../values/arguments.ts';
import { checkList, maxTemplateCompared } from '../values/limits.ts';
import { mergedMaps } from '../values/merge.ts';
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
import { textual } from './texts.ts';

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
  return listOf(isNil(value) ? 0 : value);
}

const onList = (call: (list: readonly Value[]) => Value): TemplateFunction =>
  takes(1, (list) => call(items(list)));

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

const list = takes([0, many], (...values) => values);
const push = takes(2, (to, value) => [...items(to), value]);

const plainLists: FunctionTable = {
  append: push,
  push,
  prepend: takes(2, (to, value) => [value, ...items(to)]),
  first: onList((all) => all[0]),
  last: onList((all) => all.at(-1)),
  rest: onList((all) => all.slice(1)),
  initial: onList((all) => all.slice(0, -1)),
  reverse: onList((all) => all.toReversed()),
  uniq: onList(unique),
  compact: onList((all) => all.filter(isTrue)),
  without: takes([1, many], (from, ...others) => items(from).filter((item) => !includes(others, item))),
  has: takes(2, (value, of) => !isNil(of) && includes(items(of), value)),
  slice: takes([1, many], (of, from, to) => {
    const all = items(of);
    const [start, end] = [Number(int64Of(from)), to === undefined ? all.length : Number(int64Of(to))];
    if (start < 0 || end > all.length || start > end) throw new Error('slice bounds out of range');
    return all.length === 0 ? undefined : all.slice(start, end);
  }),
  chunk: takes(2, (size, of) => chunked(wholeOf(size), items(of))),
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
  takes([1, many], (first, ...others) => {
    const into = mapOf(first);
    for (const other of others)
      for (const [key, value] of mergedMaps(into, mapOf(other), overwrites).entries) into.set(key, value);
    return into;
  });

function picked(of: Value, isWanted: (key: string) => boolean): GoMap {
  return mapFrom([...mapOf(of).entries].filter(([key]) => isWanted(key)));
}

function dug(...args: readonly Value[]): Value {
  const path = args.slice(0, -2).map(textOf);
  let value = args.at(-1);
  for (const key of path) {
    const map = mapOf(value);
    if (!map.has(key)) return args.at(-2);
    value = map.get(key);
  }
  return value;
}

const sameWithMust: FunctionTable = {
  ...plainLists,
  deepCopy: takes(1, copied),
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
  concat: takes([0, many], (...lists) => {
    checkList(lists.reduce<number>((sum, each) => sum + items(each).length, 0));
    return lists.flatMap((each) => [...items(each)]);
  }),
  dict: takes([0, many], (...pairs) =>
    mapFrom(
      Array.from({ length: Math.ceil(pairs.length / 2) }, (_, i) => [
        textual(pairs[2 * i]),
        2 * i + 1 < pairs.length ? pairs[2 * i + 1] : '',
      ]),
    ),
  ),
  get: takes(2, (of, key) => (mapOf(of).has(textOf(key)) ? mapOf(of).get(textOf(key)) : '')),
  set: takes(3, (of, key, value) => {
    const map = mapOf(of);
    map.set(textOf(key), value);
    return map;
  }),
  unset: takes(2, (of, key) => {
    const map = mapOf(of);
    map.delete(textOf(key));
    return map;
  }),
  hasKey: takes(2, (of, key) => mapOf(of).has(textOf(key))),
  // sorted: a file must not change by the order of a map
  keys: takes([0, many], (...maps) =>
    maps.flatMap((map) => [...mapOf(map).entries.keys()]).sort(compareBytes),
  ),
  values: takes(1, (map) => [...mapOf(map).entries.values()]),
  pick: takes([1, many], (of, ...keys) => picked(of, (key) => keys.includes(key))),
  omit: takes([1, many], (of, ...keys) => picked(of, (key) => !keys.includes(key))),
  pluck: takes([1, many], (key, ...maps) =>
    maps.map(mapOf).flatMap((map) => (map.has(textOf(key)) ? [map.get(textOf(key))] : [])),
  ),
  dig: takes([3, many], dug),
};
