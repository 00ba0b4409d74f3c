// SPDX-License-Identifier: MPL-2.0
// Snappy's block format, in which Nomad stores a dispatched job's payload. The encoder does not compress, which the
// format allows, because payloads are small.

import { AppError } from './errors.ts';

/** A literal with its length in two bytes after the tag. */
const literalTag = 61 << 2;
const literalBytes = 65_536;

/** Wraps bytes in a valid Snappy block, without compressing them. */
export function snappyEncode(plain: Uint8Array): Buffer {
  const length: number[] = [];
  for (let rest = plain.length; ; rest = Math.floor(rest / 128)) {
    length.push((rest % 128) | (rest >= 128 ? 128 : 0));
    if (rest < 128) break;
  }
  const parts: Uint8Array[] = [Buffer.from(length)];
  for (let from = 0; from < plain.length; from += literalBytes) {
    const part = plain.subarray(from, from + literalBytes);
    const last = part.length - 1;
    parts.push(Buffer.from([literalTag, last & 255, last >> 8]), part);
  }
  return Buffer.concat(parts);
}

const damaged = (): AppError => new AppError('invalid', 'the data is not valid Snappy');

/** Decompresses a Snappy block. @throws AppError `invalid` if it is corrupt or would exceed `maxBytes` */
export function snappyDecode(block: Uint8Array, maxBytes: number): Buffer {
  let at = 0;
  const byte = (): number => {
    const value = block[at++];
    if (value === undefined) throw damaged();
    return value;
  };
  const number = (bytes: number): number => {
    let value = 0;
    for (let i = 0; i < bytes; i++) value += byte() * 256 ** i;
    return value;
  };
  let length = 0;
  for (let shift = 0; ; shift++) {
    const value = byte();
    length += (value & 127) * 128 ** shift;
    if (value < 128) break;
    if (shift === 4) throw damaged();
  }
  if (length > maxBytes)
    throw new AppError(
      'invalid',
      `the decompressed size of ${length} bytes exceeds the limit of ${maxBytes}`,
    );
  const out = Buffer.alloc(length);
  let end = 0;
  const copy = (offset: number, count: number): void => {
    if (offset === 0 || offset > end || end + count > length) throw damaged();
    // Copy byte by byte, because the source may overlap the destination.
    for (let i = 0; i < count; i++, end++) out[end] = out[end - offset] ?? 0;
  };
  while (at < block.length) {
    const tag = byte();
    const size = tag >> 2;
    if ((tag & 3) === 1) copy((tag >> 5) * 256 + byte(), (size & 7) + 4);
    else if ((tag & 3) === 2) copy(number(2), size + 1);
    else if ((tag & 3) === 3) copy(number(4), size + 1);
    else {
      const count = (size < 60 ? size : number(size - 59)) + 1;
      if (at + count > block.length || end + count > length) throw damaged();
      out.set(block.subarray(at, at + count), end);
      at += count;
      end += count;
    }
  }
  if (end !== length) throw damaged();
  return out;
}
