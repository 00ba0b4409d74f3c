// SPDX-License-Identifier: MPL-2.0
// The ways in which people, editors and other systems save the same text, and the expected result for each.

/** The syntax of a reader's input. */
export type Syntax = 'hcl' | 'json' | 'pem' | 'key';

export interface Variant {
  readonly name: string;
  /** The syntaxes that the variant applies to. Defaults to all. */
  readonly syntax?: readonly Syntax[];
  readonly save: (text: string) => Uint8Array;
  /**
   * `same` if the file must parse like the clean one. Otherwise the error message, which names the cause and the fix.
   */
  readonly expect: 'same' | RegExp;
}

const utf8 = (text: string): Uint8Array => Buffer.from(text);
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
const mark = '\u{feff}';

/** The variants assume that each input contains `é`, a space before the first `=` or `:`, and a straight quote. */
export const variants: readonly Variant[] = [
  { name: 'clean', save: utf8, expect: 'same' },
  { name: 'Windows line ends', save: (text) => utf8(text.replaceAll('\n', '\r\n')), expect: 'same' },
  { name: 'byte order mark', save: (text) => utf8(mark + text), expect: 'same' },
  {
    name: 'mark and Windows line ends',
    save: (text) => utf8(mark + text.replaceAll('\n', '\r\n')),
    expect: 'same',
  },
  { name: 'UTF-16', save: (text) => utf16(mark + text), expect: /UTF-16.* as UTF-8/ },
  { name: 'UTF-16, big end first', save: (text) => utf16(mark + text).swap16(), expect: /UTF-16.* as UTF-8/ },
  { name: 'UTF-16 without a mark', syntax: ['hcl', 'json', 'pem'], save: utf16, expect: /UTF-16.* as UTF-8/ },
  { name: 'no line end at the end', save: (text) => utf8(text.trimEnd()), expect: 'same' },
  { name: 'empty lines around', save: (text) => utf8(`\n\n${text}\n\n`), expect: 'same' },
  { name: 'blanks at line ends', save: (text) => utf8(text.replaceAll('\n', '  \t\n')), expect: 'same' },
  {
    name: 'Latin-1',
    syntax: ['hcl', 'json'],
    save: (text) => Buffer.from(text, 'latin1'),
    expect: /line \d has another encoding.*Windows-1252; save the file as UTF-8/,
  },
  {
    name: 'no-break space',
    syntax: ['hcl', 'json'],
    save: (text) => utf8(text.replace(/ (?=[=:])/, '\u{a0}')),
    expect: /no-break space \(U\+00A0\)\. Replace it with a regular space/,
  },
  {
    name: 'zero-width space',
    syntax: ['hcl', 'json'],
    save: (text) => utf8(text.replace(/ (?=[=:])/, '\u{200b}')),
    expect: /zero-width space.*\(U\+200B\)/,
  },
  {
    name: 'curly quotes',
    syntax: ['hcl', 'json'],
    save: (text) => utf8(text.replace(/"([^"]*)"/, '“$1”')),
    expect: /curly quote \(U\+201C\)\. Replace it with a straight one/,
  },
  {
    name: 'comment before JSON',
    syntax: ['json'],
    save: (text) => utf8(`// a note\n${text}`),
    expect: /JSON has no comments/,
  },
  {
    name: 'comment before HCL',
    syntax: ['hcl'],
    save: (text) => utf8(`// a note\n${text}`),
    expect: 'same',
  },
];
