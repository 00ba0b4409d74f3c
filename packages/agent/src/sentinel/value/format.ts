// SPDX-License-Identifier: MPL-2.0
// Formats Sentinel values for `print` and traces.

import {
  ListValue,
  type MapKey,
  MapValue,
  NativeObject,
  type StepMeter,
  Undefined,
  type Value,
  valueOfKey,
} from './value.ts';

/** Default maximum length in characters of a Sentinel value formatted for display. Longer ones are truncated. */
const maxShown = 1_000;

interface Output {
  /** Appends text; returns false once the limit is exceeded. */
  readonly write: (text: string) => boolean;
  readonly limit: number;
  readonly meter: StepMeter | undefined;
}

/**
 * Formats a Sentinel value for `print` and traces, truncated to `limit` characters. The work depends on `limit`, not on
 * the size of the value.
 */
export function formatPolicyValue(value: Value, limit = maxShown, meter?: StepMeter): string {
  const parts: string[] = [];
  let length = 0;
  const write = (text: string): boolean => {
    parts.push(text);
    length += text.length;
    return length <= limit;
  };
  const isWhole = show(value, { write, limit, meter });
  const text = parts.join('');
  return isWhole ? text : `${text.slice(0, limit)}…`;
}

/** Sorted keys of a map. A map with more than `limit` keys is cut anyway, so the rest is not read. */
function shownKeys(map: MapValue, { limit, meter }: Output): MapKey[] {
  const keys: MapKey[] = [];
  for (const key of map.entries.keys()) if (keys.push(key) > limit) break;
  meter?.charge(keys.length * 4);
  return keys.sort((a, b) => (String(a) < String(b) ? -1 : 1));
}

/** Returns false once the limit is exceeded. */
function show(value: Value, output: Output): boolean {
  const { write, limit } = output;
  if (typeof value === 'string') return write(JSON.stringify(value.slice(0, limit)));
  if (value instanceof ListValue) {
    if (!write('[')) return false;
    const isWhole = value.items.every((item, i) => (i === 0 || write(', ')) && show(item, output));
    return isWhole && write(']');
  }
  if (value instanceof MapValue) {
    if (!write('{')) return false;
    const isWhole = shownKeys(value, output).every(
      (key, i) =>
        (i === 0 || write(', ')) &&
        show(valueOfKey(key), output) &&
        write(': ') &&
        show(value.entries.get(key) ?? null, output),
    );
    return isWhole && write('}');
  }
  if (value instanceof Undefined) return write('undefined');
  if (value instanceof NativeObject) {
    const text = value.field('string');
    return write(typeof text === 'string' ? text : value.name);
  }
  if (typeof value === 'object' && value !== null) return write('function');
  return write(String(value));
}

/**
 * Formats the arguments of Sentinel's `print`: strings without quotes. Stops after the argument that exceeds `limit`.
 */
export function formatPrintArguments(values: readonly Value[], limit: number, meter: StepMeter): string {
  const parts: string[] = [];
  let left = limit;
  for (const value of values) {
    if (left < 0) break;
    const text = typeof value === 'string' ? value.slice(0, left + 1) : formatPolicyValue(value, left, meter);
    parts.push(text);
    left -= text.length + 1;
  }
  return parts.join(' ');
}
