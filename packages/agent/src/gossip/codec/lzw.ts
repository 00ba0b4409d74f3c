// SPDX-License-Identifier: MPL-2.0
// Unpacks LZW as Go's compress/lzw writes it: bits from the low end, eight-bit literals, codes of 9 to 12 bits.

import { PacketError } from './packet-error.ts';

const clear = 256;
const end = 257;
/** Maximum width in bits of an LZW code in compressed gossip messages. Codes stop growing at this width. */
const maxWidth = 12;
const tableSize = 1 << maxWidth;

/** Decompresses LZW data. @throws PacketError if it is corrupt, or as soon as the output exceeds `maxBytes` */
export function unpackLzw(packed: Uint8Array, maxBytes: number): Buffer {
  const prefix = new Uint16Array(tableSize);
  const suffix = new Uint8Array(tableSize);
  const lengths = new Uint32Array(tableSize).fill(1, 0, clear);
  for (let i = 0; i < clear; i++) suffix[i] = i;
  let out: Buffer = Buffer.allocUnsafe(Math.min(maxBytes, Math.max(64, packed.length * 4)));
  let size = 0;
  let width = 9;
  /** highest code in the table; the next entry goes behind it */
  let highest = end;
  let last = -1;
  let bits = 0;
  let bitCount = 0;
  let at = 0;
  for (;;) {
    while (bitCount < width) {
      const byte = packed[at++];
      if (byte === undefined) throw new PacketError('compression', 'compressed data ends too early');
      bits |= byte << bitCount;
      bitCount += 8;
    }
    const code = bits & ((1 << width) - 1);
    bits >>>= width;
    bitCount -= width;
    if (code === end) return out.subarray(0, size);
    if (code === clear) {
      width = 9;
      highest = end;
      last = -1;
      continue;
    }
    // The code that is about to be made stands for the last one and its own first byte.
    const fresh = code === highest + 1 && last >= 0 && highest < tableSize - 1;
    if (code > highest && !fresh) throw new PacketError('compression', 'compressed data is damaged');
    const length = fresh ? (lengths[last] ?? 0) + 1 : (lengths[code] ?? 0);
    if (size + length > maxBytes)
      throw new PacketError('compression', `unpacks to more than ${maxBytes} bytes`);
    if (size + length > out.length) out = grown(out, { size, atLeast: size + length, maxBytes });
    let from = fresh ? last : code;
    let to = size + length - 1;
    if (fresh) to -= 1;
    for (; to >= size; to--) {
      out[to] = suffix[from] ?? 0;
      from = prefix[from] ?? 0;
    }
    const first = out[size] ?? 0;
    if (fresh) out[size + length - 1] = first;
    size += length;
    if (last >= 0 && highest < tableSize - 1) {
      highest += 1;
      prefix[highest] = last;
      suffix[highest] = first;
      lengths[highest] = (lengths[last] ?? 0) + 1;
      if (highest + 1 >= 1 << width && width < maxWidth) width += 1;
    }
    last = code;
  }
}

function grown(
  out: Buffer,
  { size, atLeast, maxBytes }: { size: number; atLeast: number; maxBytes: number },
): Buffer {
  const larger = Buffer.allocUnsafe(Math.min(maxBytes, Math.max(atLeast, out.length * 2)));
  out.copy(larger, 0, 0, size);
  return larger;
}
