// SPDX-License-Identifier: MPL-2.0
// Strips zero-valued fields from API objects, for rows that are stored a million times.

import { type Schema, zeroTime } from '@serai/api';

type Fields = Readonly<Record<string, unknown>>;

/** Returns an API object without its zero-valued fields, for compact storage. `restoreZeroFields` reverses it. */
export function stripZeroFields(schema: Schema, value: unknown): unknown {
  if (value === null || typeof value !== 'object') return value;
  switch (schema.kind) {
    case 'struct':
      return packedStruct(schema, value as Fields);
    case 'pointer':
      return schema.of ? stripZeroFields(schema.of(), value) : value;
    case 'list':
      return schema.of && hasInside(schema.of())
        ? packedList(schema.of(), value as readonly unknown[])
        : value;
    case 'map':
      return schema.of && hasInside(schema.of())
        ? eachValue(value as Fields, schema.of(), stripZeroFields)
        : value;
    default:
      return value;
  }
}

/** Restores the zero-valued fields that `stripZeroFields` removed. */
export function restoreZeroFields(schema: Schema, value: unknown): unknown {
  if (value === null || typeof value !== 'object') return value;
  switch (schema.kind) {
    case 'struct':
      return unpackedStruct(schema, value as Fields);
    case 'pointer':
      return schema.of ? restoreZeroFields(schema.of(), value) : value;
    case 'list': {
      const of = schema.of?.();
      return of && hasInside(of)
        ? (value as readonly unknown[]).map((item) => restoreZeroFields(of, item))
        : value;
    }
    case 'map':
      return schema.of && hasInside(schema.of())
        ? eachValue(value as Fields, schema.of(), restoreZeroFields)
        : value;
    default:
      return value;
  }
}

function packedList(of: Schema, list: readonly unknown[]): unknown[] {
  return list.map((item) => stripZeroFields(of, item));
}

function eachValue(
  map: Fields,
  of: Schema,
  change: (schema: Schema, value: unknown) => unknown,
): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  for (const key of Object.keys(map)) result[key] = change(of, map[key]);
  return result;
}

/** There may be zero fields somewhere below. */
function hasInside({ kind, of }: Schema): boolean {
  if (kind === 'struct') return true;
  return (kind === 'list' || kind === 'map' || kind === 'pointer') && of !== undefined && hasInside(of());
}

function packedStruct(schema: Schema, value: Fields): Fields {
  const result: Record<string, unknown> = {};
  for (const key of Object.keys(value)) {
    const field = schema.fields?.[key];
    const item = value[key];
    if (field === undefined) {
      result[key] = item;
    } else if (!isZero(field, item)) {
      const small = stripZeroFields(field, item);
      if (field.kind !== 'struct' || Object.keys(small as Fields).length > 0) result[key] = small;
    }
  }
  return result;
}

function isZero({ kind, optional }: Schema, value: unknown): boolean {
  // The presence of an optional field is significant.
  if (optional) return value === undefined;
  // A null pointer differs from a pointer to zero.
  if (value === null || value === undefined) return true;
  switch (kind) {
    case 'string':
      return value === '';
    case 'bool':
      return value === false;
    case 'int':
    case 'float':
    case 'duration':
      return value === 0;
    case 'time':
      return value === zeroTime;
    default:
      return false;
  }
}

function unpackedStruct(schema: Schema, value: Fields): Fields {
  const result: Record<string, unknown> = {};
  for (const [key, field] of Object.entries(schema.fields ?? {})) {
    if (Object.hasOwn(value, key)) result[key] = restoreZeroFields(field, value[key]);
    else if (!field.optional) result[key] = zeroOf(field);
  }
  for (const key of Object.keys(value)) if (!Object.hasOwn(result, key)) result[key] = value[key];
  return result;
}

function zeroOf(schema: Schema): unknown {
  switch (schema.kind) {
    case 'string':
      return '';
    case 'bool':
      return false;
    case 'int':
    case 'float':
    case 'duration':
      return 0;
    case 'time':
      return zeroTime;
    case 'struct':
      return unpackedStruct(schema, {});
    default:
      return null;
  }
}
