// SPDX-License-Identifier: MPL-2.0
// Measures and truncates text by terminal columns.

import { createRequire } from 'node:module';

const colorSequence = /\u001b\[[\d;]*m/g;
let segmenter: Intl.Segmenter | undefined;
let widths: typeof import('get-east-asian-width') | undefined;

/**
 * Splits text into graphemes. The segmenter is created lazily, because it costs a tenth of a short command's run
 * time.
 */
function segmentsOf(text: string): Intl.Segments {
  segmenter ??= new Intl.Segmenter('en', { granularity: 'grapheme' });
  return segmenter.segment(text);
}

/**
 * Returns the width of text in terminal columns: 2 for wide characters and emoji, 0 for combining marks and colors.
 */
export function visibleLength(text: string): number {
  const plain = text.replace(colorSequence, '');
  // Most text is plain.
  if (/^[\u0020-\u007e]*$/.test(plain)) return plain.length;
  let columns = 0;
  for (const { segment } of segmentsOf(plain)) columns += segmentWidth(segment);
  return columns;
}

function segmentWidth(segment: string): number {
  if (/^[\p{Cc}\p{Mn}\p{Me}\p{Cf}]+$/u.test(segment)) return 0;
  // U+FE0F turns a narrow symbol, such as a heart, into an emoji.
  if (segment.includes('\ufe0f') && /\p{Emoji}/u.test(segment)) return 2;
  widths ??= createRequire(import.meta.url)('get-east-asian-width') as typeof import('get-east-asian-width');
  return widths.eastAsianWidth(segment.codePointAt(0) ?? 0);
}

/** Truncates text to a number of terminal columns, ending with an ellipsis. Colors are preserved and reset. */
export function truncateToWidth(text: string, columns: number): string {
  if (visibleLength(text) <= columns) return text;
  if (columns <= 0) return '';
  let out = '';
  let used = 0;
  let colored = false;
  for (const piece of text.split(/(\u001b\[[\d;]*m)/)) {
    if (piece.startsWith('\u001b[')) {
      out += piece;
      colored = !/^\u001b\[0?m$/.test(piece);
      continue;
    }
    for (const { segment } of segmentsOf(piece)) {
      const width = segmentWidth(segment);
      if (used + width > columns - 1) return `${out}…${colored ? '\u001b[0m' : ''}`;
      out += segment;
      used += width;
    }
  }
  return out;
}
