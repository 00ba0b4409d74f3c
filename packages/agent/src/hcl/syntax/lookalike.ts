// SPDX-License-Identifier: MPL-2.0
// Detects invisible and lookalike Unicode characters, which come from text pasted from web pages, chats and word
// processors.

import type { Diagnostic } from '../diagnostic.ts';

const names: Readonly<Record<string, readonly [name: string, instead: string]>> = {
  '\u00a0': ['a no-break space', 'a plain blank'],
  '\u202f': ['a narrow no-break space', 'a plain blank'],
  '\u3000': ['a wide blank', 'a plain blank'],
  '\u200b': ['a zero-width space, which nobody sees', 'nothing'],
  '\u200c': ['a zero-width mark, which nobody sees', 'nothing'],
  '\u200d': ['a zero-width mark, which nobody sees', 'nothing'],
  '\u2060': ['a zero-width mark, which nobody sees', 'nothing'],
  '\ufeff': ['a byte order mark, which nobody sees', 'nothing'],
  '\u00ad': ['a soft hyphen, which nobody sees', 'nothing'],
  '“': ['a curly quote', 'a straight one (")'],
  '”': ['a curly quote', 'a straight one (")'],
  '„': ['a curly quote', 'a straight one (")'],
  '«': ['a quotation mark', 'a straight quote (")'],
  '»': ['a quotation mark', 'a straight quote (")'],
  '‘': ['a curly quote', 'a straight one (")'],
  '’': ['a curly quote', 'a straight one (")'],
  '–': ['a dash', 'a hyphen (-)'],
  '—': ['a dash', 'a hyphen (-)'],
  '−': ['a minus sign of typographers', 'a hyphen (-)'],
};

const blanksAndQuotes = /[\u00a0\u202f\u3000\u2000-\u200d\u2060\ufeff\u00ad“”„«»‘’–—−]/u;
const closingQuotes = /[“”]/u;

/**
 * Returns a diagnostic that points out a lookalike character if one caused the error, otherwise the original
 * diagnostic.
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
    detail: `Here stands ${name} (U+${code}). Replace it with ${instead}; text from web pages and word processors often holds such characters.`,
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
