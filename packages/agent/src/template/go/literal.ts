// SPDX-License-Identifier: MPL-2.0
// Go's string, character and number literals.

import { goEscapes } from '#base';
import { bytesOfText, textOfBytes } from '../values/bytes.ts';
import { intValue } from '../values/value.ts';

const simple: Readonly<Record<string, string>> = { ...goEscapes, "'": "'" };

/** Decodes a quoted Go string or character literal. Returns undefined for an invalid escape sequence. */
export function unquote(literal: string): string | undefined {
  const body = literal.slice(1, -1);
  if (literal.startsWith('`')) return body.replaceAll('\r', '');
  const bytes: Uint8Array[] = [];
  const form =
    /\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([0-7]{3})|([abfnrtv\\"']))|([^\\]+)/uy;
  while (form.lastIndex < body.length) {
    const match = form.exec(body);
    if (!match) return undefined;
    const [, hex, short, long, octal, letter, plain] = match;
    const byte = hex ?? octal;
    if (byte !== undefined) {
      const value = Number.parseInt(byte, hex === undefined ? 8 : 16);
      if (value > 255) return undefined;
      bytes.push(Uint8Array.of(value));
      continue;
    }
    const code = short ?? long;
    const point = code === undefined ? 0 : Number.parseInt(code, 16);
    if (point > 0x10ffff || (point >= 0xd800 && point <= 0xdfff)) return undefined;
    if (letter !== undefined && letter === (literal[0] === '"' ? "'" : '"')) return undefined;
    const text = code === undefined ? (plain ?? simple[letter ?? ''] ?? '') : String.fromCodePoint(point);
    bytes.push(bytesOfText(text));
  }
  return textOfBytes(Buffer.concat(bytes));
}

/** Returns the code point of a Go character literal such as `'x'`, or undefined if it is invalid. */
export function characterCode(literal: string): number | undefined {
  const text = unquote(literal);
  const [only, ...more] = text === undefined ? [] : [...text];
  return only === undefined || more.length > 0 ? undefined : only.codePointAt(0);
}

/** The type and value of an integer or float literal in a Go template. */
export type NumberLiteral =
  | { readonly kind: 'int'; readonly value: number | bigint }
  | { readonly kind: 'float'; readonly value: number };

/** Parses a Go integer or float literal. Returns undefined if it is invalid. */
export function parseNumber(text: string): NumberLiteral | undefined {
  const negative = text.startsWith('-');
  const digits = text.replace(/^[+-]/, '');
  if (/__|^_|_$/.test(digits)) return undefined;
  const plain = digits.replaceAll('_', '');
  const legacyOctal = /^0[0-7]+$/.test(plain) ? `0o${plain.slice(1)}` : plain;
  const isInt = /^(0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO][0-7]+|\d+)$/.test(legacyOctal);
  const value = Number(legacyOctal);
  if (!Number.isFinite(value)) return undefined;
  if (isInt) return { kind: 'int', value: intValue(BigInt(legacyOctal) * (negative ? -1n : 1n)) };
  return { kind: 'float', value: negative ? -value : value };
}
