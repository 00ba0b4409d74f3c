// SPDX-License-Identifier: MPL-2.0
// A generator for property tests.

import type fastCheck from 'fast-check';

const firstSurrogate = 0xd800;
const surrogates = 0x800;

/**
 * Generates any Unicode character, for `fc.string({ unit })`. It replaces `unit: 'binary'`, which builds a map of a million
 * entries that slows down every later garbage collection of the process.
 * @param fc the fast-check module, passed in so that other tests don't load it
 */
export function anyUnicodeCharacter(fc: typeof fastCheck): fastCheck.Arbitrary<string> {
  return fc.nat(0x10ffff - surrogates).map(
    (index) => String.fromCodePoint(index < firstSurrogate ? index : index + surrogates),
    // With the inverse, fast-check also inserts its list of troublesome strings, such as "__proto__".
    (text) => {
      if (typeof text !== 'string' || [...text].length !== 1) throw new Error('not one character');
      const code = text.codePointAt(0) ?? 0;
      return code < firstSurrogate ? code : code - surrogates;
    },
  );
}
