// SPDX-License-Identifier: MPL-2.0
// Escape sequences in string literals.

import { goEscapes } from '#base';
import { PolicyError } from '../policy-error.ts';

/**
 * Decodes the escape sequence at `at` in a Sentinel string literal. `\ooo` and `\xhh` are one byte; `\uhhhh` and
 * `\Uhhhhhhhh` are a code point.
 * @throws PolicyError
 */
export function readEscape(text: string, at: number): { value: string | Uint8Array; end: number } {
  const letter = text[at + 1] ?? '';
  const plain = Object.hasOwn(goEscapes, letter) ? goEscapes[letter] : undefined;
  if (plain !== undefined) return { value: plain, end: at + 2 };
  const code = /^\\(?:([0-7]{3})|x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8}))/;
  const [, octal, byte, short, long] = code.exec(text.slice(at, at + 10)) ?? [];
  if (octal !== undefined && Number.parseInt(octal, 8) <= 255)
    return { value: Uint8Array.of(Number.parseInt(octal, 8)), end: at + 4 };
  if (byte !== undefined) return { value: Uint8Array.of(Number.parseInt(byte, 16)), end: at + 4 };
  const digits = short ?? long ?? '';
  const point = Number.parseInt(digits, 16);
  if (!(point <= 0x10ffff) || (point >= 0xd800 && point <= 0xdfff))
    throw new PolicyError(
      at,
      `${text.slice(at, at + 2)} is not a valid escape sequence: write \\\\ for a backslash`,
    );
  return { value: String.fromCodePoint(point), end: at + 2 + digits.length };
}
