// SPDX-License-Identifier: MPL-2.0
// The framing of log files, checkpoints and snapshot streams. Each frame has two CRC-32 checksums: one of its header, so
// that its length can be trusted, and one of its payload.
//
//   magic u32 | kind u32 | payload length u32 | payload crc u32 | header crc u32 | payload      (little endian)

import { crc32 } from 'node:zlib';

/**
 * The type codes of the checksummed records (frames) in the storage engine's files and snapshots, such as header, batch
 * and trailer.
 */
export const frameKind = {
  /** JSON that identifies the file or stream. */
  header: 1,
  /** one committed batch */
  batch: 2,
  /** rows of a checkpoint or snapshot */
  rows: 3,
  /** JSON with the row count. A stream without it is truncated. */
  trailer: 4,
  /** Marks a clean shutdown, so that damage before it is corruption and not a torn write. */
  closed: 5,
} as const;
/** The numeric kind of a storage frame. */
type FrameKind = (typeof frameKind)[keyof typeof frameKind];

/** Size in bytes of the header of a checksummed record (frame) in a storage engine file or snapshot. */
export const frameHeaderBytes = 20;
/**
 * Maximum size in bytes of a frame's payload in a storage file. A header that claims more is treated as invalid. A
 * batch is at most 16 MiB.
 */
export const maxFrameBytes = 64 * 1024 * 1024;

const magic = 0x31465253; // "SRF1"
/** The bytes that start every checksummed record (frame) in a storage engine file or snapshot. */
export const magicBytes: Buffer = Buffer.from('SRF1', 'latin1');

/** A record read from a storage engine file or snapshot, whose checksums have been verified. */
export interface Frame {
  readonly kind: number;
  readonly payload: Buffer;
  /** The byte offset of its start. `end` is that of the next frame. */
  readonly offset: number;
  readonly end: number;
}

/** Wraps a payload in a checksummed record (frame) for a storage engine file or snapshot. */
export function encodeFrame(kind: FrameKind, payload: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(frameHeaderBytes + payload.length);
  frame.set(payload, frameHeaderBytes);
  return sealFrame(kind, frame);
}

/**
 * Fills in the header and checksums of a frame of a storage file or snapshot, whose payload is already in the buffer.
 */
export function sealFrame(kind: FrameKind, frame: Buffer): Buffer {
  frame.writeUInt32LE(magic, 0);
  frame.writeUInt32LE(kind, 4);
  frame.writeUInt32LE(frame.length - frameHeaderBytes, 8);
  frame.writeUInt32LE(crc32(frame.subarray(frameHeaderBytes)), 12);
  frame.writeUInt32LE(crc32(frame.subarray(0, 16)), 16);
  return frame;
}

/** The kind, payload length and payload checksum that start a record (frame) in a storage engine file or snapshot. */
export interface FrameHeader {
  readonly kind: number;
  readonly length: number;
  readonly crc: number;
}

/** Parses the header of a frame in a storage file or snapshot. Returns undefined if it is not one or is damaged. */
export function parseFrameHeader(bytes: Buffer): FrameHeader | undefined {
  if (bytes.readUInt32LE(0) !== magic || bytes.readUInt32LE(16) !== crc32(bytes.subarray(0, 16))) {
    return undefined;
  }
  const length = bytes.readUInt32LE(8);
  if (length > maxFrameBytes) return undefined;
  return { kind: bytes.readUInt32LE(4), length, crc: bytes.readUInt32LE(12) };
}

/**
 * Why no further frame could be read from a storage file or snapshot: its regular end, truncation or a checksum
 * mismatch.
 */
export type FrameEnd =
  /** The end of the data, or only preallocated zeros. */
  | 'end'
  /** A truncated frame. */
  | 'cut'
  /** a header or payload does not match its checksum */
  | 'damaged';

/**
 * Reads and verifies the checksummed frames of a storage file or snapshot from chunks of bytes. It must not be used
 * again after it reports an end.
 */
export class FrameReader {
  readonly #source: AsyncIterator<Buffer>;
  #chunks: Buffer[] = [];
  #have = 0;
  #offset: number;

  constructor(source: AsyncIterable<Buffer>, offset = 0) {
    this.#source = source[Symbol.asyncIterator]();
    this.#offset = offset;
  }

  /** Where the next frame starts. */
  get offset(): number {
    return this.#offset;
  }

  async next(): Promise<Frame | FrameEnd> {
    if (!(await this.#fill(frameHeaderBytes))) return this.#have === 0 || this.#restIsZero() ? 'end' : 'cut';
    const bytes = this.#peek(frameHeaderBytes);
    const header = parseFrameHeader(bytes);
    if (!header) return isZero(bytes) ? 'end' : 'damaged';
    const size = frameHeaderBytes + header.length;
    if (!(await this.#fill(size))) return 'cut';
    const frame = this.#take(size);
    const payload = frame.subarray(frameHeaderBytes);
    if (crc32(payload) !== header.crc) return 'damaged';
    const offset = this.#offset;
    this.#offset += size;
    return { kind: header.kind, payload, offset, end: this.#offset };
  }

  /** Closes the source. */
  async close(): Promise<void> {
    await this.#source.return?.();
  }

  async #fill(size: number): Promise<boolean> {
    while (this.#have < size) {
      const chunk = await this.#source.next();
      if (chunk.done) return false;
      this.#chunks.push(chunk.value);
      this.#have += chunk.value.length;
    }
    return true;
  }

  #peek(size: number): Buffer {
    const first = this.#chunks[0];
    if (first && first.length >= size) return first.subarray(0, size);
    // Copy only what is needed, and keep the rest of the last chunk.
    const last = this.#chunks.at(-1) ?? Buffer.alloc(0);
    const whole = Buffer.concat(this.#chunks, size);
    const rest = last.subarray(last.length - (this.#have - size));
    this.#chunks = rest.length > 0 ? [whole, rest] : [whole];
    return whole;
  }

  #take(size: number): Buffer {
    const bytes = this.#peek(size);
    const first = this.#chunks[0];
    this.#have -= size;
    if (!first || first.length === size) this.#chunks.shift();
    else this.#chunks[0] = first.subarray(size);
    return bytes;
  }

  #restIsZero(): boolean {
    return this.#chunks.every(isZero);
  }
}

/** Whether a buffer contains only zero bytes. */
export function isZero(bytes: Buffer): boolean {
  for (const byte of bytes) if (byte !== 0) return false;
  return true;
}
