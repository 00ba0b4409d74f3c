// SPDX-License-Identifier: MPL-2.0
// Splits strings into grapheme clusters (user-perceived characters).

const ascii = /^[\x00-\x7f]*$/;
let segmenter: Intl.Segmenter | undefined;

/** Splits a string into grapheme clusters. */
export function splitGraphemes(text: string): string[] {
  // "\r\n" is one cluster, so it needs the slow path.
  if (ascii.test(text) && !text.includes('\r\n')) return text.split('');
  segmenter ??= new Intl.Segmenter('en', { granularity: 'grapheme' });
  return Array.from(segmenter.segment(text), (each) => each.segment);
}

/** Counts the grapheme clusters in a string. */
export function countGraphemes(text: string): number {
  if (ascii.test(text) && !text.includes('\r\n')) return text.length;
  return splitGraphemes(text).length;
}
