// SPDX-License-Identifier: MPL-2.0
// Converts between Sentinel values and JSON, and constructs collections.

import {
  type CallContext,
  keyOf,
  ListValue,
  type MapKey,
  MapValue,
  NativeObject,
  type StepMeter,
  sizeOf,
  stringSteps,
  Undefined,
  type Value,
} from './value.ts';

/** Maximum nesting depth of JSON that is converted to Sentinel values. Deeper JSON is rejected. */
const maxJsonDepth = 200;

/** Converts parsed JSON to a Sentinel value. Whole numbers become ints, and non-JSON values become null. */
export function fromJson(value: unknown, depth = 0): Value {
  if (depth > maxJsonDepth) throw new RangeError('nested too deeply');
  if (typeof value === 'number') return Number.isSafeInteger(value) ? BigInt(value) : value;
  if (typeof value === 'string' || typeof value === 'boolean' || typeof value === 'bigint') return value;
  if (Array.isArray(value)) return new ListValue(value.map((item) => fromJson(item, depth + 1)));
  if (typeof value !== 'object' || value === null) return null;
  const entries = new Map<MapKey, Value>();
  for (const [key, item] of Object.entries(value)) entries.set(key, fromJson(item, depth + 1));
  return new MapValue(entries);
}

type JsonCaller = Pick<CallContext, 'fail' | 'charge'>;

/** Serializes a Sentinel value as JSON, omitting undefined map members. */
export function toJson(value: Value, caller: JsonCaller): string {
  const parts: string[] = [];
  const write = (text: string): void => {
    caller.charge(stringSteps(text));
    parts.push(text);
  };
  const visit = (item: Value): void => {
    caller.charge(1);
    if (item instanceof ListValue) {
      write('[');
      for (const [i, element] of item.items.entries()) {
        if (i > 0) write(',');
        visit(element);
      }
      write(']');
    } else if (item instanceof MapValue) {
      caller.charge(item.entries.size >> 2);
      write('{');
      const members = [...item.entries].filter(([, member]) => !(member instanceof Undefined));
      for (const [i, [key, member]] of members.entries()) {
        write(`${i > 0 ? ',' : ''}${JSON.stringify(String(key))}:`);
        visit(member);
      }
      write('}');
    } else write(scalarJson(item, caller));
  };
  visit(value);
  return parts.join('');
}

function scalarJson(value: Exclude<Value, ListValue | MapValue>, caller: JsonCaller): string {
  if (value === null || value instanceof Undefined) return 'null';
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'number')
    return Number.isFinite(value) ? String(value) : caller.fail(`JSON has no number ${value}`);
  if (typeof value === 'string' || typeof value === 'boolean') return JSON.stringify(value);
  return caller.fail(`JSON can't hold ${value instanceof NativeObject ? value.name : 'a function'}`);
}

/** Returns a deep copy of a Sentinel value. Each element counts against the policy's step limit. */
export function deepCopy(value: Value, meter: StepMeter): Value {
  if (!(value instanceof ListValue || value instanceof MapValue)) return value;
  meter.charge(1 + sizeOf(value));
  if (value instanceof ListValue) return new ListValue(value.items.map((item) => deepCopy(item, meter)));
  return new MapValue(
    new Map(Array.from(value.entries, ([key, item]) => [key, deepCopy(item, meter)] as const)),
  );
}

/** Creates a Sentinel list from a copy of `items`. */
export function listOf(items: readonly Value[]): ListValue {
  return new ListValue([...items]);
}

/** Creates a Sentinel map from the properties of an object. */
export function mapOf(fields: Readonly<Record<string, Value>>): MapValue {
  return new MapValue(new Map(Object.entries(fields)));
}

/** Creates a Sentinel map from key-value pairs. Returns undefined if a key has an invalid type. */
export function mapFrom(pairs: Iterable<readonly [Value, Value]>): MapValue | undefined {
  const entries = new Map<MapKey, Value>();
  for (const [keyValue, value] of pairs) {
    const key = keyOf(keyValue);
    if (key === undefined) return undefined;
    entries.set(key, value);
  }
  return new MapValue(entries);
}
