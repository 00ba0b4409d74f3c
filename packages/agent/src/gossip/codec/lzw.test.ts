// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unpackLzw } from './lzw.ts';
import type { PacketError } from './packet-error.ts';

/** Compresses like Go's writer, with a clear code at the start and another when the table is full. */
export function packLzw(plain: Uint8Array): Buffer {
  const out: number[] = [];
  let bits = 0;
  let count = 0;
  let width = 9;
  const put = (code: number): void => {
    bits |= code << count;
    for (count += width; count >= 8; count -= 8) {
      out.push(bits & 255);
      bits >>>= 8;
    }
  };
  let table = new Map<string, number>();
  let highest = 257;
  put(256);
  let prefix = '';
  const codeOf = (text: string): number => (text.length === 1 ? text.charCodeAt(0) : (table.get(text) ?? -1));
  for (const byte of plain) {
    const next = prefix + String.fromCharCode(byte);
    if (codeOf(next) >= 0) {
      prefix = next;
      continue;
    }
    put(codeOf(prefix));
    highest += 1;
    if (highest === 4095) {
      put(256);
      table = new Map();
      highest = 257;
      width = 9;
    } else {
      table.set(next, highest);
      if (highest >= 1 << width) width += 1;
    }
    prefix = String.fromCharCode(byte);
  }
  if (prefix !== '') put(codeOf(prefix));
  // By this point, the decoder has added one more table entry.
  if (prefix !== '' && highest + 1 >= 1 << width && width < 12) width += 1;
  put(257);
  if (count > 0) out.push(bits & 255);
  return Buffer.from(out);
}

test('compressed data round-trips, including a code that is used before its table entry is complete', () => {
  for (const text of ['', 'a', 'aaaaaaaaaaaaaaaa', 'abababababababab', 'one two one two one two three']) {
    assert.equal(unpackLzw(packLzw(Buffer.from(text)), 1000).toString(), text);
  }
});

test('limit: decompression fails as soon as the output exceeds the maximum size', () => {
  const bomb = packLzw(Buffer.alloc(200_000));
  assert.ok(bomb.length < 2000);
  assert.throws(
    () => unpackLzw(bomb, 100_000),
    (error: PacketError) => error.fault === 'compression',
  );
  assert.equal(unpackLzw(bomb, 200_000).length, 200_000);
});

test('truncated or corrupt data is an error', () => {
  const packed = packLzw(Buffer.from('hello hello hello'));
  assert.throws(() => unpackLzw(packed.subarray(0, 4), 100), /ends too early/);
  assert.throws(() => unpackLzw(Buffer.from([0x00, 0xff, 0xff, 0xff]), 100), /damaged/);
});
