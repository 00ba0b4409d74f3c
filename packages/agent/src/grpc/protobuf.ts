// SPDX-License-Identifier: MPL-2.0
// Writes and reads protobuf fields by number, without generated code.

import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { AppError } from '#base';

/** Writes the fields of a protobuf message. */
export class ProtoWriter {
  readonly #writer = new BinaryWriter();

  /** Writes an integer field. Zero is omitted, since it is the default. */
  number(field: number, value: number | bigint): void {
    if (value === 0 || value === 0n) return;
    const whole = typeof value === 'number' ? BigInt(Math.trunc(value)) : value;
    this.#writer.tag(field, WireType.Varint).uint64(BigInt.asUintN(64, whole));
  }

  flag(field: number, value: boolean): void {
    this.number(field, value ? 1 : 0);
  }

  fixed64(field: number, value: bigint | string): void {
    this.#writer.tag(field, WireType.Bit64).fixed64(value);
  }

  bytes(field: number, value: Uint8Array | string): void {
    this.#writer.tag(field, WireType.LengthDelimited);
    if (typeof value === 'string') this.#writer.string(value);
    else this.#writer.bytes(value);
  }

  /** A message in a field. `write` writes its fields. */
  message(field: number, write: () => void): void {
    this.#writer.tag(field, WireType.LengthDelimited).fork();
    write();
    this.#writer.join();
  }

  finish(): Buffer {
    const { buffer, byteOffset, length } = this.#writer.finish();
    return Buffer.from(buffer, byteOffset, length);
  }
}

/** A decoded protobuf field: a varint in `value`, or length-delimited data in `bytes`, a view of the message. */
export interface ProtoField {
  readonly number: number;
  readonly value: bigint;
  readonly bytes: Buffer;
}

const none = Buffer.alloc(0);

/** Reads a length and that many bytes. The library's own method would drop the length's bits above 32. */
function readBytes(reader: BinaryReader, message: Buffer): Buffer {
  const start = reader.pos;
  const bytes = reader.bytes();
  const length = message.subarray(start, reader.pos - bytes.length);
  if (length.length > 4 && Number(new BinaryReader(length).uint64()) !== bytes.length)
    throw new RangeError('length');
  // A view of a Buffer is a Buffer.
  return bytes as Buffer;
}

/** Returns a protobuf message's varint and length-delimited fields in wire order. @throws AppError if it is malformed */
export function protoFields(message: Buffer): ProtoField[] {
  const fields: ProtoField[] = [];
  try {
    for (const reader = new BinaryReader(message); reader.pos < reader.len; ) {
      const [number, type] = reader.tag();
      if (type === WireType.Varint) fields.push({ number, value: BigInt(reader.uint64()), bytes: none });
      else if (type === WireType.LengthDelimited)
        fields.push({ number, value: 0n, bytes: readBytes(reader, message) });
      else reader.skip(type, number);
    }
  } catch {
    throw new AppError('internal', 'the response is not valid protobuf');
  }
  return fields;
}
