// SPDX-License-Identifier: MPL-2.0
// sprig's string functions. The value is the last argument, and positions count bytes, as in Go.

import { createHash } from 'node:crypto';
import { trimCutset } from '#base';
import {
  defineFunction,
  defineStringFunction,
  intArg,
  mapFrom,
  stringArg,
  variadic,
} from '../values/arguments.ts';
import { bytesOfText, textOfBytes } from '../values/bytes.ts';
import { checkStringLength } from '../values/limits.ts';
import { formatGoValue, goQuote } from '../values/print.ts';
import { lowerCase, replaceAll, splitText, trimSpace, trimSuffix, upperCase } from '../values/strings.ts';
import { compareBytes, type FunctionTable, isList, isNil, type Value } from '../values/value.ts';

/** Converts any value to a string, like sprig's `toString`. */
export const sprigToString = (value: Value): string => (isNil(value) ? '<nil>' : formatGoValue(value));

/** Converts a list to strings, omitting nils, like sprig's `toStrings`. Any other value gives one string. */
export function sprigToStrings(value: Value): readonly string[] {
  if (isNil(value)) return [];
  return isList(value) ? value.filter((item) => !isNil(item)).map(sprigToString) : [sprigToString(value)];
}

function bytesBetween(text: string, from: number, to: number): string {
  return textOfBytes(bytesOfText(text).subarray(Math.max(0, from), Math.max(0, to)));
}

function substring(from: number, to: number, text: string): string {
  const size = bytesOfText(text).length;
  if (from < 0 ? to < 0 || to > size : from > (to < 0 || to > size ? size : to))
    throw new Error('slice bounds out of range');
  if (from < 0) return bytesBetween(text, 0, to);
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
  // The capitals that start a word become one capital and lowercase letters.
  const words = text.slice(lead.length).replace(/(?<![^-_\s])\p{Lu}+/gu, lowerCase);
  return lead + words.replace(/(?:^|[-_\s])([^-_\s])/gu, (_, c: string) => upperCase(c));
}

const swapped = (text: string): string =>
  text.replace(/\p{L}/gu, (c) => (c === upperCase(c) ? lowerCase(c) : upperCase(c)));

function indented(count: Value, text: Value): string {
  const pad = ' '.repeat(Math.min(intArg(count), 10_000));
  checkStringLength(stringArg(text).length + stringArg(text).split('\n').length * pad.length);
  return pad + stringArg(text).replaceAll('\n', `\n${pad}`);
}

function adler32(text: string): string {
  let a = 1;
  let b = 0;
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
  defineStringFunction(1, (text = '') => createHash(algorithm).update(bytesOfText(text)).digest('hex'));

const present = (values: readonly Value[]): readonly Value[] => values.filter((value) => !isNil(value));

const cutting: FunctionTable = {
  trim: defineStringFunction(1, (text = '') => trimSpace(text)),
  trimAll: defineStringFunction(2, (cutset = '', text = '') => trimCutset(text, cutset)),
  trimall: defineStringFunction(2, (cutset = '', text = '') => trimCutset(text, cutset)),
  trimSuffix: defineStringFunction(2, (end = '', text = '') => trimSuffix(text, end)),
  trimPrefix: defineStringFunction(2, (start = '', text = '') =>
    text.startsWith(start) ? text.slice(start.length) : text,
  ),
  trunc: defineFunction(2, (count, text) => truncated(intArg(count), stringArg(text))),
  substr: defineFunction(3, (from, to, text) => substring(intArg(from), intArg(to), stringArg(text))),
  abbrev: defineFunction(2, (width, text) => abbreviated(0, intArg(width), stringArg(text))),
  abbrevboth: defineFunction(3, (from, width, text) =>
    abbreviated(intArg(from), intArg(width), stringArg(text)),
  ),
  nospace: defineStringFunction(1, (text = '') => text.replace(/\s/g, '')),
  split: defineStringFunction(2, (by = '', text = '') => numbered(splitText(text, by))),
  splitn: defineFunction(3, (by, count, text) =>
    numbered(splitAtMost(stringArg(by), intArg(count), stringArg(text))),
  ),
  splitList: defineStringFunction(2, (by = '', text = '') => splitText(text, by)),
};

const casing: FunctionTable = {
  upper: defineStringFunction(1, (text = '') => upperCase(text)),
  lower: defineStringFunction(1, (text = '') => lowerCase(text)),
  title: defineStringFunction(1, (text = '') => text.replace(/(?<![\p{L}\p{N}_])\p{L}/gu, upperCase)),
  untitle: defineStringFunction(1, (text = '') => text.replace(/(?<!\S)\S/gu, (c) => c.toLowerCase())),
  initials: defineStringFunction(1, (text = '') =>
    Array.from(text.matchAll(/(?<!\S)\S/gu), ([c]) => c).join(''),
  ),
  swapcase: defineStringFunction(1, (text = '') => swapped(text)),
  snakecase: defineStringFunction(1, (text = '') => words(text, '_')),
  kebabcase: defineStringFunction(1, (text = '') => words(text, '-')),
  camelcase: defineStringFunction(1, (text = '') => camelCase(text)),
};

/** sprig's string and checksum functions. */
export const textFunctions: FunctionTable = {
  ...cutting,
  ...casing,
  hello: defineFunction(0, () => 'Hello!'),
  repeat: defineFunction(2, (count, text) => {
    checkStringLength(intArg(count) * stringArg(text).length);
    if (intArg(count) < 0) throw new Error('the count is negative');
    return stringArg(text).repeat(intArg(count));
  }),
  wrap: defineFunction(2, (width, text) =>
    wrapped(intArg(width), '\n', { cutsWords: false, text: stringArg(text) }),
  ),
  wrapWith: defineFunction(3, (width, by, text) =>
    wrapped(intArg(width), stringArg(by) || '\n', { cutsWords: true, text: stringArg(text) }),
  ),
  contains: defineStringFunction(2, (part = '', text = '') => text.includes(part)),
  hasPrefix: defineStringFunction(2, (start = '', text = '') => text.startsWith(start)),
  hasSuffix: defineStringFunction(2, (end = '', text = '') => text.endsWith(end)),
  quote: defineFunction([0, variadic], (...values) =>
    present(values)
      .map((value) => goQuote(sprigToString(value)))
      .join(' '),
  ),
  squote: defineFunction([0, variadic], (...values) =>
    present(values)
      .map((value) => `'${sprigToString(value)}'`)
      .join(' '),
  ),
  cat: defineFunction([0, variadic], (...values) => present(values).map(sprigToString).join(' ')),
  indent: defineFunction(2, indented),
  nindent: defineFunction(2, (count, text) => `\n${indented(count, text)}`),
  replace: defineStringFunction(3, (from = '', to = '', text = '') => replaceAll(text, from, to)),
  plural: defineFunction(3, (one, other, count) => (intArg(count) === 1 ? one : other)),
  toString: defineFunction(1, sprigToString),
  toStrings: defineFunction(1, sprigToStrings),
  join: defineFunction(2, (by, values) => {
    const texts = sprigToStrings(values);
    checkStringLength(texts.reduce((sum, text) => sum + text.length + stringArg(by).length, 0));
    return texts.join(stringArg(by));
  }),
  sortAlpha: defineFunction(1, (values) =>
    isList(values) ? sprigToStrings(values).toSorted(compareBytes) : [sprigToString(values)],
  ),
  sha1sum: hashed('sha1'),
  sha256sum: hashed('sha256'),
  sha512sum: hashed('sha512'),
  adler32sum: defineStringFunction(1, (text = '') => adler32(text)),
};
