// SPDX-License-Identifier: MPL-2.0
// JSON whose numbers keep their digits: ids of chats and accounts are longer than a double holds.

/**
 * A JSON number that a double would round. `decode` turns it into a string in untyped fields, and into the nearest
 * number elsewhere.
 */
export class ExactNumber {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }

  toJSON(): string {
    return this.text;
  }
}

/** Few texts hold that many digits in a row; only these are read the slower way. */
const longDigits = /\d[\d.]{15}/;

/** Any escape sequence. A surrogate pair counts as one; the group holds a surrogate without its partner. */
const escapeSequence = /\\(?:ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}|(ud[89a-f][0-9a-f]{2})|.)/gi;

/** Replaces lone surrogates with U+FFFD, as Go does. UTF-8 can't hold them, so a stored name would read back differently. */
function withoutLoneSurrogates(json: string): string {
  if (!/\\ud[89a-f]/i.test(json)) return json;
  return json.replace(escapeSequence, (whole, lone?: string) => (lone === undefined ? whole : '\\ufffd'));
}

/**
 * Parses user-supplied JSON without rounding: numbers that a double can't hold are kept as `ExactNumber` objects. Every
 * resulting string is well-formed Unicode.
 */
export function parseExactJson(json: string): unknown {
  const text = withoutLoneSurrogates(json);
  return longDigits.test(text) ? JSON.parse(text, keepDigits) : JSON.parse(text);
}

function keepDigits(_key: string, value: unknown, context?: { readonly source?: string }): unknown {
  const source = context?.source;
  if (typeof value !== 'number' || source === undefined || source.length <= 15) return value;
  return significant(source) === significant(String(value)) ? value : new ExactNumber(source);
}

/** The digits without point, exponent and the zeros around them. */
function significant(text: string): string {
  return text
    .replace(/[eE].*$/, '')
    .replace(/[-.]/g, '')
    .replace(/^0+|(?<!0)0+$/g, '');
}
