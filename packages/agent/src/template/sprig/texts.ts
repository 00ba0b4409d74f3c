// SPDX-License-Identifier: MPL-2.0
// sprig's string functions. The value is the last argument, and positions count bytes, as in Go.

import { createHash } from 'node:crypto';
import { many, mapFrom, takes, takesTexts, textOf, wholeOf } from '../values/arguments.ts';
import { bytesOfText, textOfBytes } from '../values/bytes.ts';
import { lowerCase, replacedAll, splitText, trimmed, upperCase, withoutEnd } from '../values/cut.ts';
import { checkText } from '../values/limits.ts';
import { plainText, quoted } from '../values/print.ts';
import { compareBytes, type FunctionTable, isList, isNil, type Value } from '../values/value.ts';

/** Converts any value to a string, like sprig's `toString`. */
export const textual = (value: Value): string => (isNil(value) ? '<nil>' : plainText(value));

/** Converts a list to strings, omitting nils, like sprig's `toStrings`. Any other value gives one string. */
export function textsOf(value: Value): readonly string[] {
  if (isNil(value)) return [];
  return isList(value) ? value.filter((item) => !isNil(item)).map(textual) : [textual(value)];
}

function bytesBetween(text: string, from: number, to: number): string {
  return textOfBytes(bytesOfText(text).subarray(Math.max(0, from), Math.max(0, to)));
}

function substring(from: number, to: number, text: string): string {
  const size = bytesOfText(text).length;
  if (from < 0) return bytesBetween(text, 0, Math.min(to, size));
  return bytesBetween(text, from, to < 0 ? size : Math.min(to, size));
}

function truncated(count: number, text: string): string {
  const size = bytesOfText(text).length;
  if (count < 0) return size + count > 0 ? bytesBetween(text, size + count, size) : text;
  return bytesBetween(text, 0, Math.min(count, size));
}

/** `...` stands for what is left out; `offset`: where to begin. */
function abbreviated(offset: number, width: number, text: string): string {
  const size = text.length;
  if (width < 4 || (offset > 0 && width < 7) || size <= width) return text;
  const from = Math.min(offset, size, size - offset < width - 3 ? size - (width - 3) : size);
  if (from <= 4) return `${text.slice(0, width - 3)}...`;
  if (from + width - 3 < size) return `...${abbreviated(0, width - 3, text.slice(from))}`;
  return `...${text.slice(size - (width - 3))}`;
}

function wrapped(
  width: number,
  by: string,
  options: { readonly cutsWords: boolean; readonly text: string },
): string {
  const limit = Math.max(1, width);
  const lines: string[] = [];
  let rest = options.text;
  while (rest.length > limit) {
    if (rest.startsWith(' ')) {
      rest = rest.slice(1);
      continue;
    }
    const blank = rest.lastIndexOf(' ', limit);
    const next = blank >= 0 ? blank : options.cutsWords ? limit : rest.indexOf(' ', limit);
    if (next < 0) break;
    lines.push(rest.slice(0, next));
    rest = rest.slice(next + (blank < 0 && options.cutsWords ? 0 : 1));
  }
  return [...lines, rest].join(by);
}

/** `HTTPServer` and `http server` are two words, `http2xx` as well. */
function words(text: string, connector: string): string {
  return text
    .replace(/(\p{Lu})(\p{Lu}\p{Ll})/gu, '$1_$2')
    .replace(/(\p{Ll}|\d)(\p{Lu})/gu, '$1_$2')
    .replace(/(\p{L})(\d+(?=\p{Ll}))/gu, '$1_$2')
    .replace(/[-_\s]/g, connector)
    .toLowerCase();
}

/** Connectors at either end stay, and all but the last one between words. */
function camelCase(text: string): string {
  const [lead = ''] = /^[-_\s]*/.exec(text) ?? [];
  const upper = text.slice(lead.length).replace(/^./u, (c) => c.toUpperCase());
  return lead + upper.replace(/[-_\s]([^-_\s])/gu, (_, c: string) => c.toUpperCase());
}

const swapped = (text: string): string =>
  text.replace(/\p{L}/gu, (c) => (c === c.toUpperCase() ? c.toLowerCase() : c.toUpperCase()));

function indented(count: Value, text: Value): string {
  const pad = ' '.repeat(Math.min(wholeOf(count), 10_000));
  checkText(textOf(text).length + textOf(text).split('\n').length * pad.length);
  return pad + textOf(text).replaceAll('\n', `\n${pad}`);
}

function adler32(text: string): string {
  let [a, b] = [1, 0];
  for (const byte of bytesOfText(text)) {
    a = (a + byte) % 65_521;
    b = (b + a) % 65_521;
  }
  return String(b * 65_536 + a);
}

const numbered = (parts: readonly string[]): Value =>
  mapFrom(parts.map((part, i) => [`_${i}`, part] as const));

function splitAtMost(by: string, count: number, text: string): readonly string[] {
  const parts = splitText(text, by);
  if (count < 0 || parts.length <= count) return parts;
  return count === 0 ? [] : [...parts.slice(0, count - 1), parts.slice(count - 1).join(by)];
}

const hashed = (algorithm: string) =>
  takesTexts(1, (text = '') => createHash(algorithm).update(bytesOfText(text)).digest('hex'));

const present = (values: readonly Value[]): readonly Value[] => values.filter((value) => !isNil(value));

const cutting: FunctionTable = {
  trim: takesTexts(1, (text = '') => text.trim()),
  trimAll: takesTexts(2, (cutset = '', text = '') => trimmed(text, cutset)),
  trimall: takesTexts(2, (cutset = '', text = '') => trimmed(text, cutset)),
  trimSuffix: takesTexts(2, (end = '', text = '') => withoutEnd(text, end)),
  trimPrefix: takesTexts(2, (start = '', text = '') =>
    text.startsWith(start) ? text.slice(start.length) : text,
  ),
  trunc: takes(2, (count, text) => truncated(wholeOf(count), textOf(text))),
  substr: takes(3, (from, to, text) => substring(wholeOf(from), wholeOf(to), textOf(text))),
  abbrev: takes(2, (width, text) => abbreviated(0, wholeOf(width), textOf(text))),
  abbrevboth: takes(3, (from, width, text) => abbreviated(wholeOf(from), wholeOf(width), textOf(text))),
  nospace: takesTexts(1, (text = '') => text.replace(/\s/g, '')),
  split: takesTexts(2, (by = '', text = '') => numbered(splitText(text, by))),
  splitn: takes(3, (by, count, text) => numbered(splitAtMost(textOf(by), wholeOf(count), textOf(text)))),
  splitList: takesTexts(2, (by = '', text = '') => splitText(text, by)),
};

const casing: FunctionTable = {
  upper: takesTexts(1, (text = '') => upperCase(text)),
  lower: takesTexts(1, (text = '') => lowerCase(text)),
  title: takesTexts(1, (text = '') => text.replace(/(?<![\p{L}\p{N}_])\p{L}/gu, (c) => c.toUpperCase())),
  untitle: takesTexts(1, (text = '') => text.replace(/(?<!\S)\S/gu, (c) => c.toLowerCase())),
  initials: takesTexts(1, (text = '') => Array.from(text.matchAll(/(?<!\S)\S/gu), ([c]) => c).join('')),
  swapcase: takesTexts(1, (text = '') => swapped(text)),
  snakecase: takesTexts(1, (text = '') => words(text, '_')),
  kebabcase: takesTexts(1, (text = '') => words(text, '-')),
  camelcase: takesTexts(1, (text = '') => camelCase(text)),
};

/** sprig's string and checksum functions. */
export const textFunctions: FunctionTable = {
  ...cutting,
  ...casing,
  hello: takes(0, () => 'Hello!'),
  repeat: takes(2, (count, text) => {
    checkText(wholeOf(count) * textOf(text).length);
    return textOf(text).repeat(Math.max(0, wholeOf(count)));
  }),
  wrap: takes(2, (width, text) => wrapped(wholeOf(width), '\n', { cutsWords: false, text: textOf(text) })),
  wrapWith: takes(3, (width, by, text) =>
    wrapped(wholeOf(width), textOf(by), { cutsWords: true, text: textOf(text) }),
  ),
  contains: takesTexts(2, (part = '', text = '') => text.includes(part)),
  hasPrefix: takesTexts(2, (start = '', text = '') => text.startsWith(start)),
  hasSuffix: takesTexts(2, (end = '', text = '') => text.endsWith(end)),
  quote: takes([0, many], (...values) =>
    present(values)
      .map((value) => quoted(textual(value)))
      .join(' '),
  ),
  squote: takes([0, many], (...values) =>
    present(values)
      .map((value) => `'${textual(value)}'`)
      .join(' '),
  ),
  cat: takes([0, many], (...values) => present(values).map(textual).join(' ')),
  indent: takes(2, indented),
  nindent: takes(2, (count, text) => `\n${indented(count, text)}`),
  replace: takesTexts(3, (from = '', to = '', text = '') => replacedAll(text, from, to)),
  plural: takes(3, (one, other, count) => (count === 1 ? one : other)),
  toString: takes(1, textual),
  toStrings: takes(1, textsOf),
  join: takes(2, (by, values) => {
    const texts = textsOf(values);
    checkText(texts.reduce((sum, text) => sum + text.length + textOf(by).length, 0));
    return texts.join(textOf(by));
  }),
  sortAlpha: takes(1, (values) => [...textsOf(values)].sort(compareBytes)),
  sha1sum: hashed('sha1'),
  sha256sum: hashed('sha256'),
  adler32sum: takesTexts(1, (text = '') => adler32(text)),
};
