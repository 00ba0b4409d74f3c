// SPDX-License-Identifier: MPL-2.0
// JSON values as a template sees them, with the types of the API where they are declared.

import type { Schema } from '@serai/api';
import { GoDuration, GoFloat, GoMap, GoStruct, type Value } from './value.ts';

/** Converts JSON data to a template value. With an API schema, objects become structs and durations keep their type. */
export function toTemplateValue(value: unknown, schema?: Schema): Value {
  if (value === undefined || value === null) return empty(schema);
  if (schema !== undefined && schema.kind !== 'any') return typed(value, schema);
  return untyped(value);
}

/** nil; a nil slice prints as an empty one, and a nil map as well. */
function empty(schema: Schema | undefined): Value {
  if (schema?.kind === 'list' || schema?.kind === 'bytes') return [];
  if (schema?.kind === 'map') return new GoMap(new Map(), { zero: zeroOf(schema.of?.()), source: null });
  return null;
}

function typed(value: unknown, schema: Schema): Value {
  const element = schema.of?.();
  switch (schema.kind) {
    case 'pointer':
      return toTemplateValue(value, element);
    case 'list':
      return Array.isArray(value) ? value.map((item) => toTemplateValue(item, element)) : untyped(value);
    case 'map':
      return mapOf(value as Readonly<Record<string, unknown>>, element, zeroOf(element));
    case 'struct': {
      const source = value as Readonly<Record<string, unknown>>;
      const fields = Object.entries(schema.fields ?? {}).map(
        ([name, field]) => [name, toTemplateValue(source[name], field)] as const,
      );
      return new GoStruct(`*api.${schema.name ?? 'Object'}`, new Map(fields), value);
    }
    case 'float':
      return new GoFloat(Number(value));
    case 'duration':
      return new GoDuration(Number(value));
    default:
      return untyped(value, true);
  }
}

function untyped(value: unknown, integers = false): Value {
  if (typeof value === 'number') return integers || Number.isSafeInteger(value) ? value : new GoFloat(value);
  if (typeof value === 'string' || typeof value === 'boolean') return value;
  if (Array.isArray(value)) return value.map((item) => toTemplateValue(item));
  return typeof value === 'object' && value !== null
    ? mapOf(value as Readonly<Record<string, unknown>>, undefined, undefined)
    : null;
}

function mapOf(value: Readonly<Record<string, unknown>>, element: Schema | undefined, zero: Value): GoMap {
  const entries = Object.entries(value).map(([key, item]) => [key, toTemplateValue(item, element)] as const);
  return new GoMap(new Map(entries), { zero, source: value });
}

function zeroOf(schema: Schema | undefined): Value {
  switch (schema?.kind) {
    case 'string':
    case 'time':
      return '';
    case 'bool':
      return false;
    case 'int':
      return 0;
    case 'float':
      return new GoFloat(0);
    case 'duration':
      return new GoDuration(0);
    case undefined:
    case 'any':
      return undefined;
    default:
      return empty(schema);
  }
}
