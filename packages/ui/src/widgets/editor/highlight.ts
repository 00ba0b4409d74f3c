// SPDX-License-Identifier: MPL-2.0
// HCL syntax highlighting. Pure, and tolerant of invalid input.

/** The syntax category of a highlighted HCL token. */
export type TokenKind = 'text' | 'comment' | 'string' | 'number' | 'block' | 'key' | 'value';

/** A run of HCL source with one syntax category. */
export interface HclToken {
  readonly kind: TokenKind;
  readonly text: string;
}

/** Maximum length of highlighted source, in characters. Longer files stay plain to keep typing fast. */
export const maxHighlighted = 200_000;

const pattern =
  /(#[^\n]*|\/\/[^\n]*|\/\*[\s\S]*?(?:\*\/|$))|(<<-?([A-Za-z_]\w*)\n[\s\S]*?(?:\n[ \t]*\3(?=\n|$)|$)|"(?:[^"\\\n]|\\.)*"?)|\b(\d+(?:\.\d+)?)\b|\b(true|false|null)\b|([A-Za-z_][\w-]*)(?=[ \t]*=(?!=))|([A-Za-z_][\w-]*)(?=[ \t]+(?:"[^"\n]*"[ \t]*)*\{)/g;
const kinds = ['comment', 'string', undefined, 'number', 'value', 'key', 'block'] as const;

/** Splits HCL source into tokens for syntax highlighting. */
export function highlight(text: string): HclToken[] {
  if (text.length > maxHighlighted) return [{ kind: 'text', text }];
  const pieces: HclToken[] = [];
  let at = 0;
  for (const match of text.matchAll(pattern)) {
    const groups = match.slice(1);
    const kind = kinds.find((_, i) => i !== 2 && groups[i] !== undefined);
    if (!kind) continue;
    if (match.index > at) pieces.push({ kind: 'text', text: text.slice(at, match.index) });
    pieces.push({ kind, text: match[0] });
    at = match.index + match[0].length;
  }
  if (at < text.length) pieces.push({ kind: 'text', text: text.slice(at) });
  return pieces;
}
