// SPDX-License-Identifier: MPL-2.0
// Decodes text files that users supply. Byte order marks are removed, UTF-16 is supported, and undecodable input is
// reported with its position and a fix.

import { isUtf8 } from 'node:buffer';

/**
 * Decodes a user's file as UTF-8 or UTF-16. Throws an Error that names the invalid line and byte, to which the caller
 * adds the file name.
 */
export function decodeTextFile(bytes: Uint8Array): string {
  const utf16 = utf16Order(bytes);
  if (utf16) return withLines(stripBom(decodeUtf16(bytes, utf16)));
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (!isUtf8(buffer)) throw new Error(describeBytes(buffer));
  return withLines(stripBom(buffer.toString('utf8')));
}

/** Old systems end lines with a carriage return alone. */
function withLines(text: string): string {
  return text.includes('\r') && !text.includes('\n') ? text.replaceAll('\r', '\n') : text;
}

/** Removes a leading byte order mark from a string. */
export function stripBom(text: string): string {
  return text.startsWith('\u{feff}') ? text.slice(1) : text;
}

/**
 * Removes the trailing carriage return from the values of Serai's environment variables. Sourcing a file with Windows
 * line endings (`source .env`) leaves one.
 */
export function stripEnvCarriageReturns(
  env: Readonly<Record<string, string | undefined>>,
): Readonly<Record<string, string | undefined>> {
  const ours = Object.entries(env).filter(
    ([name, value]) => /^(?:NOMAD|SERAI)_/.test(name) && value?.endsWith('\r'),
  );
  if (ours.length === 0) return env;
  return { ...env, ...Object.fromEntries(ours.map(([name, value]) => [name, value?.replace(/\r+$/, '')])) };
}

type ByteOrder = 'utf-16le' | 'utf-16be';

/** By the mark, or by zeros at every other place of the first characters. */
function utf16Order(bytes: Uint8Array): ByteOrder | undefined {
  const [a, b, c, d] = bytes;
  if ((a === 0xff && b === 0xfe) || (a !== 0 && b === 0 && c !== 0 && d === 0)) return 'utf-16le';
  if ((a === 0xfe && b === 0xff) || (a === 0 && b !== 0 && c === 0 && d !== 0 && d !== undefined))
    return 'utf-16be';
  return undefined;
}

function decodeUtf16(bytes: Uint8Array, order: ByteOrder): string {
  try {
    return new TextDecoder(order, { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    throw new Error('it looks like UTF-16 text, but is damaged: save the file as UTF-8');
  }
}

/** A line feed is never part of a longer character, so lines can be looked at one by one. */
function describeBytes(bytes: Buffer): string {
  let line = 1;
  for (let start = 0; start < bytes.length; line++) {
    const feed = bytes.indexOf(10, start);
    const end = feed < 0 ? bytes.length : feed + 1;
    if (!isUtf8(bytes.subarray(start, end))) return describeLine(bytes.subarray(start, end), line);
    start = end;
  }
  return 'it is not valid UTF-8: save the file as UTF-8';
}

function describeLine(bytes: Buffer, line: number): string {
  const latin = new TextDecoder('windows-1252').decode(bytes);
  let at = 0;
  // As long as the beginning reads as UTF-8, the fault comes later.
  while (at < bytes.length && (bytes[at] ?? 0) < 0x80) at++;
  for (let end = at + 1; end <= bytes.length && at < bytes.length; ) {
    if (isUtf8(bytes.subarray(at, end))) {
      at = end;
      end = at + 1;
    } else if (end - at >= 4) break;
    else end++;
  }
  const code = (bytes[at] ?? 0).toString(16).toUpperCase();
  const character = latin[at] ?? '';
  const meant = /\p{L}|\p{P}|\p{S}/u.test(character) ? ` ("${character}" in Latin-1 and Windows-1252)` : '';
  return `it is not valid UTF-8: line ${line} contains the byte 0x${code}${meant}; save the file as UTF-8`;
}
