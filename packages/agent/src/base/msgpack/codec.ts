// SPDX-License-Identifier: MPL-2.0
// Schema-driven msgpack encoding and decoding.

import { decoderFor } from './decode.ts';
import { encoderFor } from './encode.ts';
import { type MsgpackLimits, MsgpackReader } from './reader.ts';
import type { MsgpackShape } from './shape.ts';
import { MsgpackWriter } from './writer.ts';

/** Options for decoding msgpack: resource limits, and the stream offset for error messages. */
export interface MsgpackDecodeOptions {
  /** Position of the first byte in its stream, for error messages. */
  readonly origin?: number;
  readonly limits?: MsgpackLimits;
}

/** Encodes a value as msgpack according to its schema. */
export function encodeMsgpack<T>(shape: MsgpackShape<T>, value: T): Buffer {
  const writer = new MsgpackWriter();
  encoderFor(shape)(writer, value);
  return writer.finish();
}

/** Decodes the first msgpack object in `bytes`. Trailing bytes are ignored. */
export function decodeMsgpack<T>(
  shape: MsgpackShape<T>,
  bytes: Uint8Array,
  options?: MsgpackDecodeOptions,
): T {
  return decoderFor(shape)(new MsgpackReader(bytes, options)) as T;
}

/** Appends a value to a msgpack writer according to its schema. */
export function writeMsgpack<T>(writer: MsgpackWriter, shape: MsgpackShape<T>, value: T): void {
  encoderFor(shape)(writer, value);
}

/** Reads the next value from a msgpack reader according to its schema. */
export function readMsgpack<T>(reader: MsgpackReader, shape: MsgpackShape<T>): T {
  return decoderFor(shape)(reader) as T;
}
