// SPDX-License-Identifier: MPL-2.0
// The `collection/maps` import.

import {
  type CallContext,
  ListValue,
  MapValue,
  sizeOf,
  stringSteps,
  typeOf,
  Undefined,
  type Value,
} from '../value/value.ts';
import { nativeObject, type PolicyImport, stringArgument, valueFunction } from './define.ts';

/** Maximum number of keys in one path passed to Sentinel's maps import. More are a runtime error. */
const maxPathKeys = 50;

const fields = {
  get: valueFunction('maps.get', [2, 3], (caller, of = null, path, fallback) => {
    const found = get(caller, mapOf(caller, of), keysOf(caller, path));
    return found instanceof Undefined && fallback !== undefined ? fallback : found;
  }),
  has: valueFunction('maps.has', [2, 2], (caller, of = null, path) => {
    const found = get(caller, mapOf(caller, of), keysOf(caller, path));
    return !(found instanceof Undefined);
  }),
  set: valueFunction('maps.set', [3, 3], (caller, of = null, path, value = null) =>
    changed(caller, mapOf(caller, of), keysOf(caller, path), value),
  ),
  unset: valueFunction('maps.unset', [2, 3], (caller, of = null, path) =>
    changed(caller, mapOf(caller, of), keysOf(caller, path), undefined),
  ),
  omit: valueFunction('maps.omit', [2, 2], (caller, of = null, paths = null) =>
    pathsOf(caller, paths).reduce<Value>(
      (map, path) => emptied(caller, changed(caller, map, path, undefined), path),
      mapOf(caller, of),
    ),
  ),
  pick: valueFunction('maps.pick', [2, 2], (caller, of = null, paths = null) => {
    const map = mapOf(caller, of);
    return pathsOf(caller, paths).reduce<Value>(
      (picked, path) => merged(caller, picked, only(caller, map, path)),
      new MapValue(new Map()),
    );
  }),
};

/** Sentinel's `collection/maps` import: reads and changes nested maps by a path such as `groups.*.count`. */
export const maps: PolicyImport = () => nativeObject('collection/maps', fields);

function mapOf(caller: CallContext, value: Value): MapValue {
  return value instanceof MapValue ? value : caller.fail(`this needs a map, not ${typeOf(value)}`);
}

function keysOf(caller: CallContext, path: Value | undefined): readonly string[] {
  const keys = stringArgument(caller, 'a path', path).split('.', maxPathKeys + 1);
  caller.charge(keys.length);
  return keys.length > maxPathKeys ? caller.fail(`a path has ${maxPathKeys} keys at most`) : keys;
}

function pathsOf(caller: CallContext, paths: Value): readonly (readonly string[])[] {
  return paths instanceof ListValue
    ? paths.items.map((path) => keysOf(caller, path))
    : caller.fail('this needs a list of paths');
}

/** Charges for visiting or copying one level of a value. */
function chargeLevel(caller: CallContext, of: Value): void {
  caller.charge(1 + (of instanceof ListValue || of instanceof MapValue ? sizeOf(of) : 0));
}

function get(caller: CallContext, of: Value, [key, ...rest]: readonly string[]): Value {
  caller.charge(1 + stringSteps(key));
  if (key === undefined) return of;
  if (of instanceof ListValue && key === '*') {
    const found = of.items.map((item) => get(caller, item, rest));
    return found.find((item) => item instanceof Undefined) ?? new ListValue(found);
  }
  const next =
    of instanceof MapValue
      ? of.entries.get(key)
      : of instanceof ListValue
        ? of.items[Number(key)]
        : undefined;
  return next === undefined ? new Undefined(caller.at) : get(caller, next, rest);
}

/** Returns a copy with `value` at the path, or with the path removed if `value` is undefined. */
function changed(
  caller: CallContext,
  of: Value,
  [key = '', ...rest]: readonly string[],
  value: Value | undefined,
): Value {
  chargeLevel(caller, of);
  if (of instanceof ListValue) {
    if (key === '*' && rest.length === 0 && value === undefined) return new ListValue([]);
    const isMeant = (i: number): boolean => key === '*' || String(i) === key;
    return new ListValue(
      of.items.flatMap((item, i) => {
        if (!isMeant(i)) return [item];
        if (rest.length > 0) return [changed(caller, item, rest, value)];
        return value === undefined ? [] : [value];
      }),
    );
  }
  if (!(of instanceof MapValue)) return of;
  const entries = new Map(of.entries);
  if (rest.length > 0) {
    const next = entries.get(key) ?? (value === undefined ? undefined : new MapValue(new Map()));
    if (next !== undefined) entries.set(key, changed(caller, next, rest, value));
  } else if (value === undefined) entries.delete(key);
  else entries.set(key, value);
  return new MapValue(entries);
}

/** Removes the collections along the path that have become empty. */
function emptied(caller: CallContext, of: Value, path: readonly string[]): Value {
  const [key = '', ...rest] = path;
  if (rest.length === 0) return of;
  chargeLevel(caller, of);
  if (of instanceof ListValue) {
    const items = of.items.map((item, i) =>
      String(i) === key || key === '*' ? emptied(caller, item, rest) : item,
    );
    return new ListValue(items.filter((item, i) => !((String(i) === key || key === '*') && isEmpty(item))));
  }
  if (!(of instanceof MapValue)) return of;
  const inner = of.entries.get(key);
  if (inner === undefined) return of;
  const entries = new Map(of.entries);
  const next = emptied(caller, inner, rest);
  if (isEmpty(next)) entries.delete(key);
  else entries.set(key, next);
  return new MapValue(entries);
}

function isEmpty(value: Value): boolean {
  return (
    (value instanceof MapValue && value.entries.size === 0) ||
    (value instanceof ListValue && value.items.length === 0)
  );
}

/** The map with nothing but this path. */
function only(caller: CallContext, of: Value, [key, ...rest]: readonly string[]): Value {
  caller.charge(1);
  if (key === undefined) return of;
  if (of instanceof ListValue) {
    chargeLevel(caller, of);
    const items = of.items.filter((_, i) => key === '*' || String(i) === key);
    return new ListValue(items.map((item) => only(caller, item, rest)));
  }
  const next = of instanceof MapValue ? of.entries.get(key) : undefined;
  return new MapValue(new Map(next === undefined ? [] : [[key, only(caller, next, rest)]]));
}

function merged(caller: CallContext, a: Value, b: Value): Value {
  chargeLevel(caller, a);
  chargeLevel(caller, b);
  if (a instanceof ListValue && b instanceof ListValue) return new ListValue([...a.items, ...b.items]);
  if (!(a instanceof MapValue) || !(b instanceof MapValue)) return b;
  const entries = new Map(a.entries);
  for (const [key, value] of b.entries) {
    const own = entries.get(key);
    entries.set(key, own === undefined ? value : merged(caller, own, value));
  }
  return new MapValue(entries);
}
