// SPDX-License-Identifier: MPL-2.0
// Converts API objects to Sentinel values. Field names become snake_case, empty fields are present, and user-defined
// map keys are unchanged.

import type { Schema } from '@serai/api';
import { fromJson } from '../value/json.ts';
import { ListValue, type MapKey, MapValue, type Value } from '../value/value.ts';

/**
 * Converts an API field name to the snake_case name that Sentinel policies see. A run of capitals is one word:
 * `MemoryMB` becomes `memory_mb`.
 */
export function fieldName(name: string): string {
  return name
    .replace(/([a-z0-9])([A-Z])/g, '$1_$2')
    .replace(/([A-Z])([A-Z][a-z])/g, '$1_$2')
    .toLowerCase();
}

const namesOf = new WeakMap<object, readonly (readonly [string, string, Schema])[]>();

function fieldsOf(schema: Schema): readonly (readonly [string, string, Schema])[] {
  const fields = schema.fields ?? {};
  let names = namesOf.get(fields);
  if (!names) {
    names = Object.entries(fields).map(([name, field]) => [name, fieldName(name), field] as const);
    namesOf.set(fields, names);
  }
  return names;
}

/** Converts an API object to a Sentinel value with snake_case fields, omitting the top-level fields in `hidden`. */
export function toPolicyValue<T>(
  schema: Schema<T>,
  value: T,
  hidden: ReadonlySet<string> = new Set(),
): Value {
  return read(schema, value, hidden);
}

const nothing: ReadonlySet<string> = new Set();

function read(schema: Schema, value: unknown, hidden: ReadonlySet<string> = nothing): Value {
  const element = schema.of?.();
  switch (schema.kind) {
    case 'pointer':
      return value === null || value === undefined || !element ? null : read(element, value, hidden);
    case 'list':
      return new ListValue(
        element ? ((value as unknown[] | null) ?? []).map((item) => read(element, item)) : [],
      );
    case 'map':
      return new MapValue(
        new Map(
          Object.entries(value ?? {}).map(([key, item]) => [key, element ? read(element, item) : null]),
        ),
      );
    case 'struct': {
      const entries = new Map<MapKey, Value>();
      const object = (value ?? {}) as Readonly<Record<string, unknown>>;
      for (const [name, shown, field] of fieldsOf(schema))
        if (!hidden.has(name)) entries.set(shown, read(field, object[name]));
      return new MapValue(entries);
    }
    case 'float':
      return Number(value ?? 0);
    case 'string':
    case 'time':
      return String(value ?? '');
    case 'int':
    case 'duration':
      return BigInt(Math.trunc(Number(value ?? 0)));
    case 'bool':
      return value === true;
    default:
      return fromJson(value ?? null);
  }
}
