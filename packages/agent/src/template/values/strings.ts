// SPDX-License-Identifier: MPL-2.0
// String operations that behave like Go's `strings` package.

import { checkListLength, checkStringLength, maxTemplateList } from './limits.ts';

const whiteSpace = /\p{White_Space}/u;

/** Removes leading and trailing white space, like Go's `strings.TrimSpace`: U+0085 counts, and U+FEFF does not. */
export function trimSpace(text: string): string {
  let from = 0;
  let to = text.length;
  while (from < to && whiteSpace.test(text.charAt(from))) from += 1;
  while (to > from && whiteSpace.test(text.charAt(to - 1))) to -= 1;
  return text.slice(from, to);
}

/**
 * Splits a string at a separator for a template function. Throws if there are more parts than a template's list size
 * limit allows.
 */
export function splitText(text: string, by: string): string[] {
  const parts = text.split(by, maxTemplateList + 1);
  checkListLength(parts.length);
  return parts;
}

/** Removes the suffix `end` from `text` if it is present, like Go's `strings.TrimSuffix`. */
export function trimSuffix(text: string, end: string): string {
  return end !== '' && text.endsWith(end) ? text.slice(0, -end.length) : text;
}

/**
 * Replaces every occurrence of a substring for a template function, like Go's `strings.ReplaceAll`. The result must fit
 * a template's string size limit.
 */
export function replaceAll(text: string, from: string, to: string): string {
  if (to.length > from.length) checkStringLength(text.length + (text.split(from).length + 1) * to.length);
  if (from !== '') return text.replaceAll(from, () => to);
  return `${to}${[...text].map((c) => c + to).join('')}`;
}

const single = (from: string, to: string): string => ([...to].length === 1 ? to : from);

/** Converts to uppercase one character at a time, as Go does: ß is unchanged, because its uppercase is two letters. */
export function upperCase(text: string): string {
  return text
    .replace(/[^\x00-\x7f]/gu, (c) => single(c, c.toUpperCase()))
    .replace(/[a-z]/g, (c) => c.toUpperCase());
}

/** Converts to lowercase one character at a time, as Go does. */
export function lowerCase(text: string): string {
  return text
    .replace(/[^\x00-\x7f]/gu, (c) => [...c.toLowerCase()][0] ?? c)
    .replace(/[A-Z]/g, (c) => c.toLowerCase());
}
