// SPDX-License-Identifier: MPL-2.0
// Decodes request bodies and files as Consul does: keys ignore case and underscores, and unknown keys are rejected.

import { DecodeError, decode, parseExactJson, type Schema, type Static } from '@serai/api';
import { AppError } from '#base';

const utf8 = new TextDecoder('utf-8', { fatal: true });

/**
 * Parses a JSON request body or file of Consul's API and decodes it by a schema, rejecting unknown keys.
 * @throws AppError `invalid` whose message starts with `what`
 */
export function decodeStrict<S extends Schema>(
  schema: S,
  bytes: Uint8Array,
  what = 'Request decode failed',
): Static<S> {
  if (bytes.length === 0) throw new AppError('invalid', `${what}: EOF`);
  let value: unknown;
  let text = '';
  try {
    text = utf8.decode(bytes);
    value = parseExactJson(text);
  } catch (error) {
    throw new AppError('invalid', `${what}: ${jsonProblem(error, text)}`);
  }
  return decodeKnown(schema, value, what);
}

function jsonProblem(error: unknown, text: string): string {
  const { message } = AppError.from(error);
  const at = /position (\d+)/.exec(message)?.[1];
  const isCut = /end of|unterminated/i.test(message) || Number(at) >= text.trimEnd().length;
  return isCut ? 'unexpected EOF' : message;
}

/**
 * Decodes already parsed JSON by a schema as Consul does: keys ignore case and underscores, and unknown ones are
 * rejected.
 * @throws AppError `invalid`
 */
export function decodeKnown<S extends Schema>(
  schema: S,
  value: unknown,
  what = 'Request decode failed',
): Static<S> {
  try {
    return decode(schema, withOwnNames(schema, value));
  } catch (error) {
    if (error instanceof DecodeError || error instanceof UnknownField)
      throw new AppError('invalid', `${what}: ${error.message.replace(/^: /, '')}`);
    throw error;
  }
}

class UnknownField extends Error {}

/** Returns a key without what Consul ignores in it: case and underscores. */
export const plainKey = (name: string): string => name.replaceAll('_', '').toLowerCase();

const fieldNames = new WeakMap<Schema, ReadonlyMap<string, string>>();

function namesOf(schema: Schema): ReadonlyMap<string, string> {
  let names = fieldNames.get(schema);
  if (!names) {
    names = new Map(Object.keys(schema.fields ?? {}).map((name) => [plainKey(name), name]));
    fieldNames.set(schema, names);
  }
  return names;
}

function withOwnNames(schema: Schema, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const inner = schema.of?.();
  if (Array.isArray(value)) return inner ? value.map((item) => withOwnNames(inner, item)) : value;
  if (schema.kind === 'pointer' && inner) return withOwnNames(inner, value);
  if (schema.kind === 'map' && inner)
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, withOwnNames(inner, item)]));
  if (schema.kind !== 'struct') return value;
  const names = namesOf(schema);
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => {
      const name = names.get(plainKey(key));
      if (name === undefined) throw new UnknownField(`json: unknown field ${JSON.stringify(key)}`);
      const field = schema.fields?.[name];
      return [name, field ? withOwnNames(field, item) : item];
    }),
  );
}
