// SPDX-License-Identifier: MPL-2.0
// Keeps the line endings of a value that is edited in a textarea, which knows only LF. Pure.

/** Returns a value as a textarea holds it. */
export const asShown = (value: string): string => value.replace(/\r\n?/g, '\n');

/** Converts a position in a textarea to the position in its value. */
function offsetIn(value: string, shownAt: number): number {
  let at = 0;
  for (let shown = 0; shown < shownAt; shown++) at += value.startsWith('\r\n', at) ? 2 : 1;
  return at;
}

/** Replaces the part of a value between two positions of its textarea. */
export const replaceShown = (value: string, [from, to]: readonly [number, number], text: string): string =>
  value.slice(0, offsetIn(value, from)) + text + value.slice(offsetIn(value, to));

/**
 * Applies an edit to a value, given what its textarea now holds. The unchanged start and end keep their bytes. New lines
 * end in CRLF if all others do.
 */
export function applyEdit(value: string, edited: string): string {
  if (!value.includes('\r')) return edited;
  const before = asShown(value);
  const shorter = Math.min(before.length, edited.length);
  let start = 0;
  while (start < shorter && before[start] === edited[start]) start++;
  let end = 0;
  while (start + end < shorter && before.at(-1 - end) === edited.at(-1 - end)) end++;

  const typed = edited.slice(start, edited.length - end);
  const isCrlf = !/[\r\n]/.test(value.replaceAll('\r\n', ''));
  return replaceShown(value, [start, before.length - end], isCrlf ? typed.replaceAll('\n', '\r\n') : typed);
}
