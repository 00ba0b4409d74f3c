// SPDX-License-Identifier: MPL-2.0
// Converts an attribute to the type of an API field.

import { parseDuration, type Schema } from '@serai/api';
import { type Attribute, type LongNumber, listOf, numberType } from '#hcl';
import { plain } from './free-form.ts';

/**
 * Evaluates a job file's HCL attribute as the type of an API field. Returns undefined if it is null, or if it is
 * invalid, which is reported.
 */
export function attributeValue(attribute: Attribute, schema: Schema): unknown {
  switch (schema.kind) {
    case 'pointer':
      return attributeValue(attribute, elementOf(schema));
    case 'string':
    case 'time':
    case 'bytes':
      return attribute.string() ?? undefined;
    case 'bool':
      return attribute.bool() ?? undefined;
    case 'int':
      return integerValue(attribute, schema);
    case 'float':
      return attribute.number() ?? undefined;
    case 'duration':
      return durationValue(attribute);
    case 'list':
      return listValue(attribute, elementOf(schema));
    case 'map':
      return elementOf(schema).kind === 'string'
        ? copyMap(attribute.stringMap())
        : plain(attribute.evaluate() ?? undefined);
    default:
      return plain(attribute.evaluate() ?? undefined);
  }
}

function elementOf(schema: Schema): Schema {
  return schema.of?.() ?? schema;
}

function integerValue(attribute: Attribute, schema: Schema): number | undefined {
  const value = attribute.integer() ?? undefined;
  if (value !== undefined && value < 0 && !schema.signed) {
    attribute.error('Invalid number', `${JSON.stringify(attribute.name)} must not be negative.`);
    return undefined;
  }
  return value;
}

function listValue(attribute: Attribute, of: Schema): readonly unknown[] | undefined {
  if (of.kind === 'int')
    return (attribute.as(listOf(numberType)) as readonly (number | LongNumber)[] | null | undefined)?.map(
      Number,
    );
  const value = attribute.strings() ?? undefined;
  return value === undefined ? undefined : [...value];
}

function copyMap(
  value: Readonly<Record<string, string>> | null | undefined,
): Record<string, string> | undefined {
  return value ? Object.fromEntries(Object.entries(value)) : undefined;
}

/** A unitless duration below this many nanoseconds is probably a mistake. */
const shortestMeant = 1_000_000;

/**
 * Evaluates an attribute as a duration in nanoseconds. It may be a string such as "1h30m" or a number of nanoseconds.
 */
export function durationValue(attribute: Attribute): number | undefined {
  const raw = attribute.evaluate();
  if (raw === undefined || raw === null) return undefined;
  if (typeof raw === 'number' && Number.isSafeInteger(raw)) {
    if (raw > 0 && raw < shortestMeant) {
      attribute.warning(
        'Duration without a unit',
        `${attribute.name} = ${raw} means ${raw} nanoseconds. Write "${raw}s" for seconds.`,
      );
    }
    return raw;
  }
  const text = attribute.string() ?? undefined;
  if (text === undefined) return undefined;
  const nanoseconds = parseDuration(text);
  if (nanoseconds === undefined) {
    attribute.error(
      'Invalid duration',
      `${JSON.stringify(text)} is not a duration. Write a number with a unit, such as "30s", "5m" or "1h30m".`,
    );
  }
  return nanoseconds;
}
