// SPDX-License-Identifier: MPL-2.0
// Packs and unpacks decrypted datagrams: one message, or several in nested compound and compressed wrappers.

import { crc32 } from 'node:zlib';
import { unpackLzw } from './lzw.ts';
import { compressShape, decodeBody, decodeMessage, type Message, messageType } from './messages.ts';
import { PacketError } from './packet-error.ts';

/** Maximum total decompressed size in bytes of one gossip datagram. Larger ones are rejected. */
export const maxPacketUnpackedBytes = 256 * 1024;
/**
 * Maximum nesting depth of compound and compressed wrappers in a gossip packet. Deeper packets are rejected. Real
 * members use two levels.
 */
export const maxWrapperDepth = 4;
/** Maximum number of messages in one gossip datagram. Further ones are dropped. */
export const maxMessagesPerPacket = 1024;
/** Maximum number of parts in a compound gossip message, whose count is one byte. Encoding more is an error. */
export const maxCompoundParts = 255;
const checksumHeaderBytes = 5;

/** The callbacks that receive each message, and each error, found while unpacking a gossip datagram. */
export interface PacketReader {
  readonly onMessage: (message: Message) => void;
  /** Called for an invalid part. The remaining parts are still delivered. */
  readonly onFault: (error: PacketError) => void;
}

/** Unwraps a decrypted gossip datagram and passes each message in it to `reader`. */
export function readPacket(plain: Buffer, reader: PacketReader): void {
  new Unwrapping(reader).open(plain);
}

class Unwrapping {
  readonly #reader: PacketReader;
  #messages = 0;
  #unpackedBytes = 0;

  constructor(reader: PacketReader) {
    this.#reader = reader;
  }

  open(plain: Buffer): void {
    this.#guard(() => this.#part(checked(plain), 0));
  }

  #guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof PacketError)) throw error;
      this.#reader.onFault(error);
    }
  }

  #part(bytes: Buffer, depth: number): void {
    if (depth > maxWrapperDepth) throw new PacketError('limit', `wrapped more than ${maxWrapperDepth} times`);
    if (bytes[0] === messageType.compound) {
      for (const part of partsOf(bytes)) this.#guard(() => this.#part(part, depth + 1));
    } else if (bytes[0] === messageType.compress) {
      const left = maxPacketUnpackedBytes - this.#unpackedBytes;
      const unpacked = decompressMessage(bytes.subarray(1), left);
      this.#unpackedBytes += unpacked.length;
      this.#part(unpacked, depth + 1);
    } else {
      this.#messages += 1;
      if (this.#messages > maxMessagesPerPacket) {
        throw new PacketError('limit', `more than ${maxMessagesPerPacket} messages in a packet`);
      }
      this.#reader.onMessage(decodeMessage(bytes));
    }
  }
}

/** @throws PacketError when the checksum that a packet may begin with is wrong */
function checked(plain: Buffer): Buffer {
  if (plain[0] !== messageType.checksum || plain.length < checksumHeaderBytes) return plain;
  const rest = plain.subarray(checksumHeaderBytes);
  if (crc32(rest) !== plain.readUInt32BE(1)) throw new PacketError('checksum', 'the checksum is wrong');
  return rest;
}

/** Decompresses the body of a memberlist `compress` message. @throws PacketError if it exceeds `maxBytes` */
export function decompressMessage(body: Buffer, maxBytes: number): Buffer {
  const { Algo: algorithm, Buf: packed } = decodeBody(compressShape, body);
  if (algorithm !== 0) throw new PacketError('compression', `unknown compression ${algorithm}`);
  return unpackLzw(packed ?? new Uint8Array(), maxBytes);
}

/** Yields the complete messages of a compound packet. Truncated ones are dropped. */
function* partsOf(compound: Buffer): Generator<Buffer> {
  const count = compound[1];
  if (count === undefined || compound.length < 2 + count * 2)
    throw new PacketError('size', 'a compound without its lengths');
  let at = 2 + count * 2;
  for (let i = 0; i < count; i++) {
    const end = at + compound.readUInt16BE(2 + i * 2);
    if (end > compound.length) throw new PacketError('size', `a compound that ends ${count - i} parts early`);
    yield compound.subarray(at, end);
    at = end;
  }
}

/** Overhead in bytes of each message in a gossip packet that bundles several (a memberlist compound message). */
export const compoundPartBytes = 2;
/** Header size of a gossip packet that bundles several messages. */
export const compoundHeaderBytes = 2;

/** Packs 1 to 255 gossip messages into the content of one datagram, as a compound message if there are several. */
export function packMessages(messages: readonly Buffer[]): Buffer {
  const [only] = messages;
  if (only && messages.length === 1) return only;
  if (messages.length > maxCompoundParts) throw new Error(`${messages.length} messages in a compound`);
  const header = Buffer.allocUnsafe(compoundHeaderBytes + messages.length * compoundPartBytes);
  header[0] = messageType.compound;
  header[1] = messages.length;
  for (const [i, message] of messages.entries()) header.writeUInt16BE(message.length, 2 + i * 2);
  return Buffer.concat([header, ...messages]);
}
