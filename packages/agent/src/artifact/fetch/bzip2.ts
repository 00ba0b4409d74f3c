// SPDX-License-Identifier: MPL-2.0
// Decompresses bzip2 one block at a time. This uses the decoder inside unbzip2-stream, whose stream interface has no
// backpressure: it would expand a few kilobytes into gigabytes of memory before any limit could apply.

import { readSync } from 'node:fs';
import { open } from 'node:fs/promises';
// @ts-expect-error The package has no types for this file.
import untypedBits from 'unbzip2-stream/lib/bit_iterator.js';
// @ts-expect-error The package has no types for this file.
import untypedDecoder from 'unbzip2-stream/lib/bzip2.js';

type Bits = { readonly bytesRead: number };
type BlockArguments = [
  bits: Bits,
  put: (byte: number) => void,
  work: Int32Array,
  size: number,
  checksum: number,
];
interface Decoder {
  /** Reads the header of a stream, and returns its block size in units of 100,000 bytes. */
  header(bits: Bits): number;
  /** Decodes one block. Returns the running checksum, or null at the end of the stream. */
  decompress(...args: BlockArguments): number | null;
}

const bitsOf = untypedBits as (nextChunk: () => Buffer) => Bits;
const decoder = untypedDecoder as Decoder;
const chunkBytes = 64 * 1024;

/** Yields the decompressed content of a bzip2 file. */
export async function* bzip2Blocks(path: string): AsyncGenerator<Uint8Array> {
  await using file = await open(path);
  const { size } = await file.stat();
  const bits = bitsOf(() => {
    const chunk = Buffer.allocUnsafe(chunkBytes);
    const length = readSync(file.fd, chunk);
    if (length === 0) throw new Error('unexpected end of file');
    return chunk.subarray(0, length);
  });
  // A block expands to at most 46 MB.
  const output: Buffer[] = [];
  let chunk = Buffer.allocUnsafe(chunkBytes);
  let used = 0;
  const put = (byte: number): void => {
    chunk[used++] = byte;
    if (used < chunkBytes) return;
    output.push(chunk);
    [chunk, used] = [Buffer.allocUnsafe(chunkBytes), 0];
  };
  while (bits.bytesRead < size) {
    const work = new Int32Array(100_000 * decoder.header(bits));
    for (let checksum: number | null = 0; checksum !== null; ) {
      checksum = decoder.decompress(bits, put, work, work.length, checksum);
      yield* output.splice(0);
    }
  }
  yield chunk.subarray(0, used);
}
