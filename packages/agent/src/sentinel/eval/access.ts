// SPDX-License-Identifier: MPL-2.0
// Field access, indexing, slicing and element assignment on Sentinel values.

import {
  keyOf,
  ListValue,
  MapValue,
  NativeObject,
  stringSteps,
  typeOf,
  Undefined,
  type Value,
} from '../value/value.ts';
import type { OperatorContext } from './operator-context.ts';

/** Evaluates the Sentinel field access `of.name`. A missing field is undefined. */
export function fieldOf(of: Value, name: string, on: OperatorContext): Value {
  if (of instanceof Undefined) return of;
  if (of instanceof MapValue) return known(of.entries.get(name), on);
  if (of instanceof NativeObject) {
    on.charge(of.fieldSteps);
    return of.field(name) ?? on.undefined();
  }
  if (of === null) return on.undefined();
  return on.fail(`${typeOf(of)} has no field ${JSON.stringify(name)}`);
}

function known(value: Value | undefined, on: OperatorContext): Value {
  return value === undefined ? on.undefined() : value;
}

/** Evaluates the Sentinel index expression `of[index]` on a list or map. A missing element is undefined. */
export function elementOf(of: Value, index: Value, on: OperatorContext): Value {
  if (of instanceof Undefined) return of;
  if (index instanceof Undefined) return index;
  if (of === null) return on.undefined();
  if (of instanceof MapValue) {
    on.charge(stringSteps(index));
    const key = keyOf(index);
    if (key === undefined) return on.fail(`${typeOf(index)} can't be a key`);
    return known(of.entries.get(key), on);
  }
  if (!(of instanceof ListValue)) return on.fail(`${typeOf(of)} has no elements`);
  return known(of.items[positionIn(of, index, on)], on);
}

/** Resolves a list index. A negative one counts from the end. */
function positionIn(list: ListValue, index: Value, on: OperatorContext): number {
  if (typeof index !== 'bigint') return on.fail(`a list index must be an int, not ${typeOf(index)}`);
  return Number(index < 0n ? index + BigInt(list.items.length) : index);
}

/**
 * Evaluates the Sentinel slice expression `of[low:high]` on a list or on the bytes of a string. Out-of-range bounds
 * give undefined.
 */
export function sliceOf(
  of: Value,
  low: Value | undefined,
  high: Value | undefined,
  on: OperatorContext,
): Value {
  if (of instanceof Undefined) return of;
  if (low instanceof Undefined) return low;
  if (high instanceof Undefined) return high;
  if (of === null) return on.undefined();
  if (typeof of !== 'string' && !(of instanceof ListValue)) return on.fail(`${typeOf(of)} has no slices`);
  on.charge(stringSteps(of));
  const whole = typeof of === 'string' ? Buffer.from(of) : of.items;
  const from = low ?? 0n;
  const to = high ?? BigInt(whole.length);
  if (typeof from !== 'bigint' || typeof to !== 'bigint') return on.fail('slice bounds must be ints');
  if (from < 0n || from > to || to > BigInt(whole.length)) return on.undefined();
  on.charge((Number(to - from) >> 2) + 1);
  const start = Number(from);
  const end = Number(to);
  return typeof of === 'string'
    ? (whole as Buffer).subarray(start, end).toString()
    : new ListValue((whole as Value[]).slice(start, end));
}

/**
 * Performs the Sentinel assignment `of[index] = value` on a list or map. The caller must first announce the change to
 * the interpreter with `beforeMutation`.
 */
export function setElement(of: Value, index: Value, value: Value, on: OperatorContext): void {
  if (of instanceof MapValue) {
    on.charge(stringSteps(index));
    const key = keyOf(index) ?? on.fail(`${typeOf(index)} can't be a key`);
    of.entries.set(key, value);
  } else if (of instanceof ListValue) {
    const at = positionIn(of, index, on);
    if (!(at in of.items)) on.fail(`the list has no element ${String(index)}: "append" adds one`);
    of.items[at] = value;
  } else on.fail(`${typeOf(of)} does not support element assignment`);
}
