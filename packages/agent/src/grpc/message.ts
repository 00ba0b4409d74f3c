// SPDX-License-Identifier: MPL-2.0
// Declarative protobuf messages: `{ name: stringField(1), size: intField(2) }` encodes and decodes one. Unknown fields
// are skipped.

import { type ProtoField, ProtoWriter, protoFields } from './protobuf.ts';

/** Encodes and decodes one protobuf field of type T. */
export interface FieldCodec<T> {
  readonly number: number;
  /** The value of a missing field. */
  readonly zero: T;
  write(writer: ProtoWriter, value: T): void;
  /** `before` is the value so far, for repeated fields. */
  read(field: ProtoField, before: T): T;
}

/** The fields of a protobuf message, by name. */
export type MessageSchema = Readonly<Record<string, FieldCodec<unknown>>>;
/** The TypeScript type of a decoded protobuf message, derived from its schema. */
export type MessageValue<S> = { readonly [K in keyof S]: S[K] extends FieldCodec<infer T> ? T : never };

/** Declares a protobuf `string` field. */
export const stringField = (number: number): FieldCodec<string> => ({
  number,
  zero: '',
  write: (writer, value) => {
    if (value !== '') writer.bytes(number, value);
  },
  read: ({ bytes }) => bytes.toString('utf8'),
});

/** Declares a protobuf `int32`, `int64` or enum field. */
export const intField = (number: number): FieldCodec<number> => ({
  number,
  zero: 0,
  write: (writer, value) => writer.number(number, value),
  read: ({ value }) => Number(BigInt.asIntN(64, value)),
});

/** Declares a protobuf `bool` field. */
export const boolField = (number: number): FieldCodec<boolean> => ({
  number,
  zero: false,
  write: (writer, value) => writer.flag(number, value),
  read: ({ value }) => value !== 0n,
});

/** Declares a protobuf `repeated string` field. */
export const repeatedStringField = (number: number): FieldCodec<readonly string[]> => ({
  number,
  zero: [],
  write: (writer, values) => {
    for (const value of values) writer.bytes(number, value);
  },
  read: ({ bytes }, before) => [...before, bytes.toString('utf8')],
});

const entry = { key: stringField(1), value: stringField(2) };

/** Declares a protobuf `map<string, string>` field. */
export const stringMapField = (number: number): FieldCodec<Readonly<Record<string, string>>> => ({
  number,
  zero: {},
  write: (writer, values) => {
    for (const [key, value] of Object.entries(values))
      writer.message(number, () => writeFields(writer, entry, { key, value }));
  },
  read: ({ bytes }, before) => {
    const { key, value } = decodeMessage(entry, bytes);
    return Object.fromEntries([...Object.entries(before), [key, value]]);
  },
});

/**
 * Declares a protobuf field that holds a nested message. An absent message is undefined, which differs from an empty
 * one.
 */
export const messageField = <S extends MessageSchema>(
  number: number,
  shape: S,
): FieldCodec<MessageValue<S> | undefined> => ({
  number,
  zero: undefined,
  write: (writer, value) => {
    if (value) writer.message(number, () => writeFields(writer, shape, value));
  },
  read: ({ bytes }) => decodeMessage(shape, bytes),
});

/** Declares a repeated protobuf field that holds nested messages. */
export const repeatedMessageField = <S extends MessageSchema>(
  number: number,
  shape: S,
): FieldCodec<readonly MessageValue<S>[]> => ({
  number,
  zero: [],
  write: (writer, values) => {
    for (const value of values) writer.message(number, () => writeFields(writer, shape, value));
  },
  read: ({ bytes }, before) => [...before, decodeMessage(shape, bytes)],
});

/** Encodes a protobuf message. Undefined fields are omitted. */
export function encodeMessage<S extends MessageSchema>(shape: S, value: Partial<MessageValue<S>>): Buffer {
  const writer = new ProtoWriter();
  writeFields(writer, shape, value);
  return writer.finish();
}

/** Decodes a protobuf message. @throws AppError if it is malformed */
export function decodeMessage<S extends MessageSchema>(shape: S, message: Buffer): MessageValue<S> {
  const value: Record<string, unknown> = {};
  const names = new Map<number, string>();
  for (const [name, { number, zero }] of Object.entries(shape)) {
    value[name] = zero;
    names.set(number, name);
  }
  for (const field of protoFields(message)) {
    const name = names.get(field.number);
    if (name !== undefined) value[name] = shape[name]?.read(field, value[name]);
  }
  return value as MessageValue<S>;
}

function writeFields<S extends MessageSchema>(
  writer: ProtoWriter,
  shape: S,
  value: Partial<MessageValue<S>>,
): void {
  const given = value as Readonly<Record<string, unknown>>;
  for (const [name, field] of Object.entries(shape))
    if (given[name] !== undefined) field.write(writer, given[name]);
}
