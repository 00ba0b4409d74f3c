// SPDX-License-Identifier: MPL-2.0
// gRPC message framing: a compression flag, a four-byte length, and the message.

import { AppError } from '#base';
import { GrpcError, grpcStatus } from './grpc-error.ts';

const headerBytes = 5;
/** Default maximum size in bytes of a received gRPC message. A larger one fails the call. */
export const maxMessageBytes = 64 * 1024 * 1024;

/** Prefixes a message with its gRPC frame header. */
export function frameMessage(message: Buffer): Buffer {
  const frame = Buffer.allocUnsafe(headerBytes + message.length);
  frame[0] = 0;
  frame.writeUInt32BE(message.length, 1);
  message.copy(frame, headerBytes);
  return frame;
}

/** Splits a stream of chunks into gRPC messages. */
export class MessageSplitter {
  #chunks: Buffer[] = [];
  #have = 0;
  readonly #maxBytes: number;

  constructor(maxBytes = maxMessageBytes) {
    this.#maxBytes = maxBytes;
  }

  *push(chunk: Buffer): Generator<Buffer> {
    this.#chunks.push(chunk);
    this.#have += chunk.length;
    for (;;) {
      const length = this.#nextLength();
      if (length === undefined || this.#have < headerBytes + length) return;
      yield this.#take(headerBytes + length).subarray(headerBytes);
    }
  }

  #nextLength(): number | undefined {
    if (this.#have < headerBytes) return undefined;
    const first = this.#chunks[0];
    // Only ever joined for five bytes, not for each chunk of a long message.
    if (first && first.length < headerBytes) this.#chunks = [Buffer.concat(this.#chunks, this.#have)];
    const header = this.#chunks[0] as Buffer;
    const length = header.readUInt32BE(1);
    if (header[0] !== 0)
      throw new AppError('internal', 'the response is compressed, but compression was not requested');
    if (length > this.#maxBytes) {
      throw new GrpcError(grpcStatus.resourceExhausted, `the response is too large: ${length} bytes`);
    }
    return length;
  }

  #take(size: number): Buffer {
    const first = this.#chunks[0] as Buffer;
    const bytes = first.length >= size ? first : Buffer.concat(this.#chunks, this.#have);
    this.#have -= size;
    if (bytes === first) this.#chunks.shift();
    else this.#chunks = [];
    if (bytes.length > size) this.#chunks.unshift(bytes.subarray(size));
    return bytes.subarray(0, size);
  }
}
