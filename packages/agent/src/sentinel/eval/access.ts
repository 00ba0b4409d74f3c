// SPDX-License-Identifier: MPL-2.0
// Parts of values: fields, elements, slices; and how an element is set.

import {
  keyOf,
  ListValue,
  MapValue,
  NativeObject,
  textSteps,
  typeOf,
  Undefined,
  type Value,
} from '../value/value.ts';
import type { Operating } from './operating.ts';

export function fieldOf(of: Value, name: string, on: Operating): Value {
  if (of instanceof Undefined) return of;
  if (of instanceof MapValue) return known(of.entries.get(name), on);
  if (of instanceof NativeObject) {
    on.charge(of.fieldSteps);
    return of.field(name) ?? on.undefined();
  }
  if (of === null) return on.undefined();
  return on.fail(`${typeOf(of)} has no field ${JSON.stringify(name)}`);
}

function known(value: Value | undefined, on: Operating): Value {
  return value === undefined ? on.undefined() : value;
}

export function elementOf(of: Value, index: Value, on: Operating): Value {
  if (of instanceof Undefined) return of;
  if (index instanceof Undefined) return index;
  if (of === null) return on.undefined();
  if (of instanceof MapValue) {
    on.charge(textSteps(index));
    const key = keyOf(index);
    if (key === undefined) return on.fail(`${typeOf(index)} can't be a key`);
    return known(of.entries.get(key), on);
  }
  if (!(of instanceof ListValue)) return on.fail(`${typeOf(of)} has no elements`);
  return known(of.items[positionIn(of, index, on)], on);
}

/** From the end when negative. */
function positionIn(list: ListValue, index: Value, on: Operating): number {
  if (typeof index !== 'bigint') return on.fail(`an element of a list has a number, not ${typeOf(index)}`);
  return Number(index < 0n ? index + BigInt(list.items.length) : index);
}

export function sliceOf(of: Value, low: Value | undefined, high: Value | undefined, on: Operating): Value {
  if (of instanceof Undefined) return of;
  if (low instanceof Undefined) return low;
  if (high instanceof Undefined) return high;
  if (of === null) return on.undefined();
  if (typeof of !== 'string' && !(of instanceof ListValue)) return on.fail(`${typeOf(of)} has no slices`);
  on.charge(textSteps(of));
  const whole = typeof of === 'string' ? Buffer.from(of) : of.items;
  const [from, to] = [low ?? 0n, high ?? BigInt(whole.length)];
  if (typeof from !== 'bigint' || typeof to !== 'bigint')
    return on.fail('a slice goes from number to number');
  if (from < 0n || from > to || to > BigInt(whole.length)) return on.undefined();
  on.charge((Number(to - from) >> 2) + 1);
  const [start, end] = [Number(from), Number(to)];
  return typeof of === 'string'
    ? (whole as Buffer).subarray(start, end).toString()
    : new ListValue((whole as Value[]).slice(start, end));
}

/** The collection must have been told that it changes. */
export function setElement(of: Value, index: Value, value: Value, on: Operating): void {
  if (of instanceof MapValue) {
    on.charge(textSteps(index));
    const key = keyOf(index) ?? on.fail(`${typeOf(index)} can't be a key`);
    of.entries.set(key, value);
  } else if (of instanceof ListValue) {
    const at = positionIn(of, index, on);
    if (!(at in of.items)) on.fail(`the list has no element ${String(index)}: "append" adds one`);
    of.items[at] = value;
  } else on.fail(`${typeOf(of)} has no elements that could be set`);
}
