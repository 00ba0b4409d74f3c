// SPDX-License-Identifier: MPL-2.0
// Interns short strings that recur in messages, such as statuses, task names and namespaces. This saves a call into the
// runtime, and memory in each row that holds the string.

/** Longest string that is interned, in bytes. Tokens and keys are longer. */
const shortBytes = 15;
const places = 512;

const known: string[] = new Array<string>(places).fill('');

/** Decodes a range of a buffer as UTF-8, reusing a cached string for short values. */
export function decodeInterned(buffer: Buffer, start: number, length: number): string {
  if (length > shortBytes) return buffer.toString('utf8', start, start + length);
  let hash = 0;
  let bits = 0;
  for (let i = 0; i < length; i++) {
    const byte = buffer[start + i] as number;
    hash = (Math.imul(hash, 31) + byte) | 0;
    bits |= byte;
  }
  if (bits > 0x7f) return buffer.toString('utf8', start, start + length);
  const place = hash & (places - 1);
  const before = known[place] as string;
  let isSame = before.length === length;
  for (let i = 0; isSame && i < length; i++) isSame = before.charCodeAt(i) === buffer[start + i];
  if (!isSame) known[place] = buffer.toString('latin1', start, start + length);
  return known[place] as string;
}
