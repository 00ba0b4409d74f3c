// SPDX-License-Identifier: MPL-2.0
// Measures and truncates text by terminal columns.

const colorSequence = /\u001b\[[\d;]*m/g;
let segmenter: Intl.Segmenter | undefined;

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

const wide =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\u33ff\u3400-\u4dbf\u4e00-\u9fff\ua000-\ua4cf\ua960-\ua97f\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{1f300}-\u{1f64f}\u{1f680}-\u{1f6ff}\u{1f900}-\u{1f9ff}\u{1fa70}-\u{1faff}\u{20000}-\u{3fffd}]/u;

function segmentWidth(segment: string): number {
  if (/^[\p{Cc}\p{Mn}\p{Me}\p{Cf}]+$/u.test(segment)) return 0;
  return wide.test(segment) || (/\ufe0f/.test(segment) && /\p{Emoji}/u.test(segment)) ? 2 : 1;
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
