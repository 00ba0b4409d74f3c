// SPDX-License-Identifier: MPL-2.0
// A minimal protobuf codec. Messages are written backwards, from their last field to their first, so
// that the length of a message is known when it is written before it.

import { AppError } from '#base';

const varint = 0;
const fixed64 = 1;
const lengthDelimited = 2;
const fixed32 = 5;

/** Writes a protobuf message back to front: callers write its last field first. */
export class ProtoWriter {
  #bytes: Buffer;
  /** where the written part starts */
  #at: number;

  constructor(sizeHint = 256) {
    this.#bytes = Buffer.allocUnsafe(sizeHint);
    this.#at = sizeHint;
  }

  /** Writes an integer field. Zero is omitted, since it is the default. */
  number(field: number, value: number | bigint): void {
    if (value === 0 || value === 0n) return;
    this.#varint(value);
    this.#varint((field << 3) | varint);
  }

  flag(field: number, value: boolean): void {
    this.number(field, value ? 1 : 0);
  }

  bytes(field: number, value: Uint8Array | string): void {
    const length = typeof value === 'string' ? Buffer.byteLength(value, 'utf8') : value.length;
    this.#room(length + 20);
    this.#at -= length;
    if (typeof value === 'string') this.#bytes.write(value, this.#at, 'utf8');
    else this.#bytes.set(value, this.#at);
    this.#varint(length);
    this.#varint((field << 3) | lengthDelimited);
  }

  /** A message in a field. `write` writes its fields, the last one first. */
  message(field: number, write: () => void): void {
    const end = this.#bytes.length - this.#at;
    write();
    this.#varint(this.#bytes.length - this.#at - end);
    this.#varint((field << 3) | lengthDelimited);
  }

  finish(): Buffer {
    return this.#bytes.subarray(this.#at);
  }

  #varint(value: number | bigint): void {
    this.#room(10);
    let size = 1;
    if (typeof value === 'number' && value >= 0) {
      for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) size += 1;
      this.#at -= size;
      let rest = value;
      for (let i = 0; i < size - 1; i++) {
        this.#bytes[this.#at + i] = (rest % 128) | 128;
        rest = Math.floor(rest / 128);
      }
      this.#bytes[this.#at + size - 1] = rest;
      return;
    }
    const whole = BigInt.asUintN(64, BigInt(value));
    for (let rest = whole; rest >= 128n; rest >>= 7n) size += 1;
    this.#at -= size;
    for (let i = 0; i < size; i++) {
      const part = Number((whole >> BigInt(7 * i)) & 127n);
      this.#bytes[this.#at + i] = i === size - 1 ? part : part | 128;
    }
  }

  #room(size: number): void {
    if (this.#at >= size) return;
    const written = this.#bytes.length - this.#at;
    const larger = Buffer.allocUnsafe(2 * this.#bytes.length + size);
    this.#bytes.copy(larger, larger.length - written, this.#at);
    this.#at = larger.length - written;
    this.#bytes = larger;
  }
}

/** A decoded protobuf field: a varint in `value`, or length-delimited data in `bytes`, a view of the message. */
export interface ProtoField {
  readonly number: number;
  readonly value: bigint;
  readonly bytes: Buffer;
}

const none = Buffer.alloc(0);

/** Yields the fields of a protobuf message in wire order. Skips fixed-width fields and rejects deprecated groups. */
export function* protoFields(message: Buffer): Generator<ProtoField> {
  let at = 0;
  while (at < message.length) {
    const tag = readVarint(message, at);
    at = tag.next;
    const number = Math.floor(Number(tag.value) / 8);
    const kind = Number(tag.value) % 8;
    if (kind === varint) {
      const { value, next } = readVarint(message, at);
      at = next;
      yield { number, value: BigInt(value), bytes: none };
    } else if (kind === lengthDelimited) {
      const { value, next } = readVarint(message, at);
      const end = next + Number(value);
      if (end > message.length) throw malformed();
      at = end;
      yield { number, value: 0n, bytes: message.subarray(next, end) };
    } else if (kind === fixed64 || kind === fixed32) {
      at += kind === fixed64 ? 8 : 4;
      if (at > message.length) throw malformed();
    } else {
      throw malformed();
    }
  }
}

function readVarint(bytes: Buffer, start: number): { value: number | bigint; next: number } {
  let low = 0;
  // Up to 28 bits without a BigInt: nearly all there are.
  for (let i = 0; i < 4; i++) {
    const byte = bytes[start + i];
    if (byte === undefined) throw malformed();
    low |= (byte & 127) << (7 * i);
    if (byte < 128) return { value: low, next: start + i + 1 };
  }
  let value = BigInt(low);
  for (let i = 4; i < 10; i++) {
    const byte = bytes[start + i];
    if (byte === undefined) throw malformed();
    value |= BigInt(byte & 127) << BigInt(7 * i);
    if (byte < 128) return { value: BigInt.asUintN(64, value), next: start + i + 1 };
  }
  throw malformed();
}

function malformed(): AppError {
  return new AppError('internal', 'the response is not valid protobuf');
}
