// SPDX-License-Identifier: MPL-2.0
// Compiles a schema into a msgpack encoder, once per schema.

import { unpooledBuffer } from '../unpooled-buffer.ts';
import { elementOf, isEmptyValue, type MsgpackShape, zeroValue } from './shape.ts';
import { MsgpackEncodeError, MsgpackWriter } from './writer.ts';

type Encode = (writer: MsgpackWriter, value: unknown) => void;

const compiled = new WeakMap<MsgpackShape, Encode>();

/** Returns the msgpack encoder for a schema, compiling it on first use. */
export function encoderFor(shape: MsgpackShape): Encode {
  let encode = compiled.get(shape);
  if (!encode) {
    encode = compile(shape);
    compiled.set(shape, encode);
  }
  return encode;
}

function compile(shape: MsgpackShape): Encode {
  switch (shape.kind) {
    case 'string':
      return (writer, value) => writer.str((value ?? '') as string);
    case 'bool':
      return (writer, value) => writer.bool(value === true);
    case 'int':
    case 'duration':
      return shape.signed === false
        ? (writer, value) => writer.uint((value ?? 0) as number)
        : (writer, value) => writer.int((value ?? 0) as number);
    case 'float':
      return (writer, value) => writer.float((value ?? 0) as number);
    case 'time':
      return (writer, value) =>
        value === null || value === undefined ? writer.nil() : writer.time(value as string);
    case 'bytes':
      return encodeBytes;
    case 'any':
      return (writer, value) => writer.any(value);
    case 'list':
      return compileList(shape);
    case 'map':
      return compileMap(shape);
    case 'pointer':
      return shape.shared ? compileShared(shape) : compilePointer(shape);
    case 'struct':
      return compileStruct(shape);
  }
}

function encodeBytes(writer: MsgpackWriter, value: unknown): void {
  if (value === null || value === undefined) writer.nil();
  else if (typeof value === 'string') writer.raw(Buffer.from(value, 'base64'));
  else writer.raw(value as Uint8Array);
}

function compilePointer(shape: MsgpackShape): Encode {
  let element: Encode | undefined;
  return (writer, value) => {
    if (value === null || value === undefined) return writer.nil();
    element ??= encoderFor(elementOf(shape));
    element(writer, value);
  };
}

/**
 * Maximum number of bytes of shared values that the msgpack encoder caches for one field. Beyond it, the cache is
 * cleared.
 */
const maxSharedBytes = 1024 * 1024;

function compileShared(shape: MsgpackShape): Encode {
  const whole = remembering(compilePointer(shape));
  const sparse = remembering(compilePointer(shape));
  return (writer, value) => (writer.sparse ? sparse : whole)(writer, value);
}

/** Wraps an encoder so that it caches the bytes of an object that it encodes a second time. */
function remembering(encode: Encode): Encode {
  let known = new WeakMap<object, Buffer | null>();
  let keptBytes = 0;
  return (writer, value) => {
    if (typeof value !== 'object' || value === null) return encode(writer, value);
    const kept = known.get(value);
    if (kept) return writer.encoded(kept);
    const from = writer.length;
    encode(writer, value);
    known.set(value, kept === null ? writer.copyFrom(from) : null);
    keptBytes += writer.length - from;
    if (keptBytes <= maxSharedBytes) return;
    known = new WeakMap();
    keptBytes = 0;
  };
}

function compileList(shape: MsgpackShape): Encode {
  let element: Encode | undefined;
  return (writer, value) => {
    if (value === null || value === undefined) return writer.nil();
    if (!Array.isArray(value)) throw new MsgpackEncodeError(`cannot encode ${typeof value} as a list`);
    element ??= encoderFor(elementOf(shape));
    writer.arrayHeader(value.length);
    for (const item of value) element(writer, item);
  };
}

function compileMap(shape: MsgpackShape): Encode {
  let element: Encode | undefined;
  return (writer, value) => {
    if (value === null || value === undefined) return writer.nil();
    if (typeof value !== 'object') throw new MsgpackEncodeError(`cannot encode ${typeof value} as a map`);
    element ??= encoderFor(elementOf(shape));
    if (value instanceof Map) return writeEntries(writer, value, element);
    const keys = Object.keys(value);
    writer.mapHeader(keys.length);
    for (const key of keys) {
      writer.str(key);
      element(writer, (value as Record<string, unknown>)[key]);
    }
  };
}

function writeEntries(writer: MsgpackWriter, entries: ReadonlyMap<string, unknown>, element: Encode): void {
  writer.mapHeader(entries.size);
  entries.forEach((value, key) => {
    writer.str(key);
    element(writer, value);
  });
}

type Fields = Readonly<Record<string, unknown>>;

interface Field {
  readonly name: string;
  readonly position: number;
  readonly key: Buffer;
  readonly shape: MsgpackShape;
  /** The value that a decoder uses for a missing field. Null for a struct, which is always written. */
  readonly zero: unknown;
  /** Set on first use: a struct may contain itself. */
  encode: Encode | undefined;
}

function compileStruct(shape: MsgpackShape): Encode {
  const fields: Field[] = Object.entries(shape.fields ?? {}).map(([name, field], position) => ({
    name,
    position,
    key: encodedKey(name),
    shape: field,
    zero: field.kind === 'struct' ? null : zeroValue(field),
    encode: undefined,
  }));
  const byName = new Map(fields.map((field) => [field.name, field]));
  for (const field of byName.values())
    if (field.shape.rpcName !== undefined) fields.push({ ...field, key: encodedKey(field.shape.rpcName) });
  const sometimes = shape.omitEmpty === true || fields.some((field) => field.shape.optional);
  const where = shape.name ?? 'struct';
  const writeField = (writer: MsgpackWriter, field: Field, value: unknown): void => {
    writer.encoded(field.key);
    field.encode ??= encoderFor(field.shape);
    try {
      field.encode(writer, value);
    } catch (error) {
      throw located(error, `${where}.${field.name}`);
    }
  };
  const writeAll = (writer: MsgpackWriter, record: Fields): void => {
    let count = fields.length;
    if (sometimes) for (const field of fields) if (!isPresent(shape, field, record)) count -= 1;
    writer.mapHeader(count);
    for (const field of fields)
      if (count === fields.length || isPresent(shape, field, record))
        writeField(writer, field, record[field.name]);
  };
  // In the order of the object, which is nearly always the declared one: V8 reads it fastest that way.
  const writeSparse = (writer: MsgpackWriter, record: Fields): void => {
    const at = writer.beginMap(fields.length);
    let count = 0;
    let next = 0;
    for (const name in record) {
      const guess = fields[next];
      const field = guess?.name === name ? guess : byName.get(name);
      if (!field) continue;
      next = field.position + 1;
      const value = record[name];
      if (value === null || value === undefined || value === field.zero) continue;
      writeField(writer, field, value);
      count += 1;
    }
    writer.endMap(at, count);
  };
  return (writer, value) => {
    if (value === null || value === undefined) return writer.nil();
    if (typeof value !== 'object') throw new MsgpackEncodeError(`cannot encode ${typeof value} as ${where}`);
    if (writer.sparse) writeSparse(writer, value as Fields);
    else writeAll(writer, value as Fields);
  };
}

function isPresent(shape: MsgpackShape, field: Field, record: Fields): boolean {
  const value = record[field.name];
  if (value === undefined && field.shape.optional) return false;
  return !shape.omitEmpty || !isEmptyValue(field.shape, value);
}

/** Returns a field name encoded as a msgpack string. */
export function encodedKey(name: string): Buffer {
  const writer = new MsgpackWriter();
  writer.str(name);
  return unpooledBuffer(writer.finish());
}

/** Prefixes an encoding error with the innermost struct field. Outer structs leave it unchanged. */
function located(error: unknown, place: string): unknown {
  if (!(error instanceof MsgpackEncodeError) || error.cause !== undefined) return error;
  return new MsgpackEncodeError(`${place}: ${error.message}`, { cause: error });
}
