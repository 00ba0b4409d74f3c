// SPDX-License-Identifier: MPL-2.0
// Detects invisible and lookalike Unicode characters, which come from text pasted from web pages, chats and word
// processors.

import type { Diagnostic } from '../diagnostic.ts';

const names: Readonly<Record<string, readonly [name: string, instead: string]>> = {
  '\u00a0': ['a no-break space', 'a regular space'],
  '\u202f': ['a narrow no-break space', 'a regular space'],
  '\u3000': ['an ideographic space', 'a regular space'],
  '\u200b': ['an invisible zero-width space', 'nothing'],
  '\u200c': ['an invisible zero-width character', 'nothing'],
  '\u200d': ['an invisible zero-width character', 'nothing'],
  '\u2060': ['an invisible zero-width character', 'nothing'],
  '\ufeff': ['an invisible byte order mark', 'nothing'],
  '\u00ad': ['an invisible soft hyphen', 'nothing'],
  '“': ['a curly quote', 'a straight one (")'],
  '”': ['a curly quote', 'a straight one (")'],
  '„': ['a curly quote', 'a straight one (")'],
  '«': ['a quotation mark', 'a straight quote (")'],
  '»': ['a quotation mark', 'a straight quote (")'],
  '‘': ['a curly quote', 'a straight one (")'],
  '’': ['a curly quote', 'a straight one (")'],
  '–': ['a dash', 'a hyphen (-)'],
  '—': ['a dash', 'a hyphen (-)'],
  '−': ['a typographic minus sign', 'a hyphen (-)'],
};

const blanksAndQuotes = /[\u00a0\u202f\u3000\u2000-\u200d\u2060\ufeff\u00ad“”„«»‘’–—−]/u;
const closingQuotes = /[“”]/u;

/**
 * Rewrites an HCL syntax error to point out a Unicode character that only looks like valid syntax, if one caused it.
 * Otherwise returns the original diagnostic.
 */
export function withLookalike(diagnostic: Diagnostic): Diagnostic {
  const { subject } = diagnostic;
  if (!subject || diagnostic.severity !== 'error') return diagnostic;
  const { source, start } = subject;
  const place = lookalikeAt(source.text, start, diagnostic.summary);
  if (place === undefined) return diagnostic;
  const character = source.text[place] ?? '';
  const [name, instead] = names[character] ?? ['an unusual blank', 'a plain one'];
  const code = character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  return {
    ...diagnostic,
    summary: 'Invalid character',
    detail: `Found ${name} (U+${code}). Replace it with ${instead}; text from web pages and word processors often contains such characters.`,
    subject: source.range(place, place + 1),
  };
}

function lookalikeAt(text: string, start: number, summary: string): number | undefined {
  if (blanksAndQuotes.test(text[start] ?? '')) return start;
  // A string that was closed with a curly quote seems to have no end.
  if (!summary.startsWith('Unterminated') && summary !== 'Invalid multi-line string') return undefined;
  const end = text.indexOf('\n', start);
  const found = closingQuotes.exec(text.slice(start, end < 0 ? text.length : end));
  return found ? start + found.index : undefined;
}
