// SPDX-License-Identifier: MPL-2.0
// When two values are equal, and which of two comes first.

import { isNumber, ListValue, MapValue, type Meter, NativeObject, textSteps, type Value } from './value.ts';

/**
 * An integer equals the float of its value; lists by their order; values of other types never.
 * Each visited element is charged: values share parts, so a cheap one can be huge as a tree.
 */
export function equal(a: Value, b: Value, meter: Meter): boolean {
  if (typeof a === 'string' && typeof b === 'string' && a.length === b.length) meter.charge(a.length >> 8);
  if (a === b) return true;
  if (isNumber(a) && isNumber(b)) return order(a, b, meter) === 0;
  if (a instanceof ListValue && b instanceof ListValue) {
    if (a.items.length !== b.items.length) return false;
    return a.items.every((item, i) => {
      meter.charge(1);
      return equal(item, b.items[i] ?? null, meter);
    });
  }
  if (a instanceof MapValue && b instanceof MapValue) {
    if (a.entries.size !== b.entries.size) return false;
    for (const [key, value] of a.entries) {
      meter.charge(1 + textSteps(key));
      const other = b.entries.get(key);
      if (other === undefined || !equal(value, other, meter)) return false;
    }
    return true;
  }
  if (!(a instanceof NativeObject && b instanceof NativeObject) || a.name !== b.name) return false;
  meter.charge(1 + a.fieldSteps + b.fieldSteps);
  return sameText(a, b);
}

function sameText(a: NativeObject, b: NativeObject): boolean {
  const text = a.field('string');
  return typeof text === 'string' && text === b.field('string');
}

/** Negative, zero or positive; undefined: they have no order. Text is ordered by its bytes. */
export function order(a: Value, b: Value, meter: Meter): number | undefined {
  if (isNumber(a) && isNumber(b)) {
    // exact, also between a large integer and a float
    if (a < b) return -1;
    if (a > b) return 1;
    return Number.isNaN(Number(a)) || Number.isNaN(Number(b)) ? undefined : 0;
  }
  if (typeof a !== 'string' || typeof b !== 'string') return undefined;
  meter.charge(textSteps(a) + textSteps(b));
  if (a === b) return 0;
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
