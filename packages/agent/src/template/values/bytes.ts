// SPDX-License-Identifier: MPL-2.0
// Go strings may hold arbitrary bytes, such as a keystore from `base64Decode`. To represent them in JavaScript strings,
// each byte that is not valid UTF-8 is stored as a lone surrogate from U+DC80 to U+DCFF.

import { isUtf8 } from 'node:buffer';

const escapeBase = 0xdc00;

/**
 * Converts bytes to a Go template string without loss: UTF-8 is decoded, and invalid bytes become lone surrogates so
 * that they can be restored.
 */
export function textOfBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (isUtf8(buffer)) return buffer.toString('utf8');
  const parts: string[] = [];
  let from = 0;
  for (let at = 0; at < buffer.length; ) {
    const length = characterLength(buffer, at);
    if (length > 0) {
      at += length;
      continue;
    }
    parts.push(buffer.toString('utf8', from, at), String.fromCharCode(escapeBase + (buffer[at] ?? 0)));
    at += 1;
    from = at;
  }
  parts.push(buffer.toString('utf8', from));
  return parts.join('');
}

/** Bytes of the character that begins here; 0: none does. */
function characterLength(bytes: Buffer, at: number): number {
  const first = bytes[at] ?? 0;
  if (first < 0x80) return 1;
  const length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc2 ? 2 : 0;
  return length > 0 && at + length <= bytes.length && isUtf8(bytes.subarray(at, at + length)) ? length : 0;
}

/** Encodes a template string as UTF-8, restoring the non-UTF-8 bytes that `textOfBytes` stored as lone surrogates. */
export function bytesOfText(text: string): Buffer {
  if (text.isWellFormed()) return Buffer.from(text);
  const parts: Buffer[] = [];
  let from = 0;
  for (const { index } of text.matchAll(/[\udc80-\udcff]/gu)) {
    parts.push(Buffer.from(text.slice(from, index)), Buffer.of(text.charCodeAt(index) - escapeBase));
    from = index + 1;
  }
  parts.push(Buffer.from(text.slice(from)));
  return Buffer.concat(parts);
}

/**
 * Returns the non-UTF-8 byte that a lone surrogate in a template string represents, or undefined for an ordinary
 * character.
 */
export function escapedByte(character: string): number | undefined {
  const code = character.length === 1 ? character.charCodeAt(0) : 0;
  return code >= escapeBase + 0x80 && code <= escapeBase + 0xff ? code - escapeBase : undefined;
}

/** Returns the length of a template string in bytes, as Go's `len` does. */
export function byteLength(text: string): number {
  return text.isWellFormed() ? Buffer.byteLength(text) : bytesOfText(text).length;
}
