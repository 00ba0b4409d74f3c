// SPDX-License-Identifier: MPL-2.0
// Rewrites the API's lists of errors, which have Nomad's format, for people.

/** Turns `2 errors occurred:` and its bullets into sentences. A nested list follows its heading. */
export function readableErrors(text: string): string {
  if (!/\d+ errors? occurred:\s+\* /.test(text)) return text;
  return text
    .replace(/\d+ errors? occurred:\s+\* /g, '')
    .trim()
    .replace(/\.?\n\t+\* /g, '. ');
}
