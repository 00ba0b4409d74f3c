// SPDX-License-Identifier: MPL-2.0
// Iteration over lists and maps, shared by `for` loops and quantifiers.

import { ListValue, type MapValue, Undefined, type Value, valueOfKey } from '../value/value.ts';
import { Scope } from './scope.ts';

/** Returns the [index, value] pairs of a Sentinel list or the [key, value] pairs of a Sentinel map. */
export function pairsOf(of: ListValue | MapValue): Iterable<readonly [Value, Value]> {
  return of instanceof ListValue
    ? of.items.map((item, i) => [BigInt(i), item] as const)
    : [...of.entries].map(([key, value]) => [valueOfKey(key), value] as const);
}

/**
 * Creates the scope of one iteration of a Sentinel loop or quantifier. A single loop variable is bound to a list's
 * value or a map's key.
 */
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

/** Creates one Sentinel variable scope per element of a collection, with the loop variables bound. */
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

/**
 * Returns a hint to append to the error for a Sentinel policy that iterates over null or undefined, or '' for other
 * values.
 */
export function iterationHint(value: Value): string {
  return value === null || value instanceof Undefined ? ': write "… else []" where it may be missing' : '';
}
