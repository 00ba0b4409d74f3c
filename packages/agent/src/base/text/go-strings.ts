// SPDX-License-Identifier: MPL-2.0
// The parts of Go's `strings` and `strconv` that several of Nomad's languages and APIs share.

/** Parses a boolean like Go's `strconv.ParseBool`. Returns undefined if it is invalid. */
export function parseGoBool(text: string): boolean | undefined {
  if (['1', 't', 'T', 'true', 'TRUE', 'True'].includes(text)) return true;
  if (['0', 'f', 'F', 'false', 'FALSE', 'False'].includes(text)) return false;
  return undefined;
}

/** Removes all leading and trailing characters that are in `cutset`, like Go's `strings.Trim`. */
export function trimCutset(text: string, cutset: string): string {
  const cut = new Set(cutset);
  const characters = [...text];
  let from = 0;
  let to = characters.length;
  while (from < to && cut.has(characters[from] ?? '')) from += 1;
  while (to > from && cut.has(characters[to - 1] ?? '')) to -= 1;
  return characters.slice(from, to).join('');
}

/** The one-character escapes of a Go string literal, by the character after the backslash. */
export const goEscapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  '"': '"',
};

/** Orders two strings by code unit, for `sort`. */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
