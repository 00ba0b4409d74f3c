// SPDX-License-Identifier: MPL-2.0
// What loops and quantifiers go through, and the names that they give it.

import { ListValue, type MapValue, Undefined, type Value, valueOfKey } from '../value/value.ts';
import { Scope } from './scope.ts';

/** Index or key, and value. */
export function pairsOf(of: ListValue | MapValue): Iterable<readonly [Value, Value]> {
  return of instanceof ListValue
    ? of.items.map((item, i) => [BigInt(i), item] as const)
    : [...of.entries].map(([key, value]) => [valueOfKey(key), value] as const);
}

/** One name stands for a list's value, but for a map's key. */
export function iterationScope(
  parent: Scope,
  names: readonly [string] | readonly [string, string],
  { key, value, isMap }: { readonly key: Value; readonly value: Value; readonly isMap: boolean },
): Scope {
  const [first, second] = names;
  if (second === undefined) return new Scope(parent, first, isMap ? key : value);
  const scope = new Scope(parent, first, key);
  scope.declare(second, value);
  return scope;
}

/** One for each element, in which the names stand for it. */
export function scopesOf(
  over: ListValue | MapValue,
  names: readonly [string] | readonly [string, string],
  parent: Scope,
): readonly Scope[] {
  const [first, second] = names;
  // the usual form, and the one with most elements
  if (over instanceof ListValue && second === undefined)
    return over.items.map((item) => new Scope(parent, first, item));
  const isMap = !(over instanceof ListValue);
  return Array.from(pairsOf(over), ([key, value]) => iterationScope(parent, names, { key, value, isMap }));
}

/** For those who wonder why there is nothing. */
export function hintFor(value: Value): string {
  return value === null || value instanceof Undefined ? ': write "… else []" where it may be missing' : '';
}
