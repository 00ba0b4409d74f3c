// SPDX-License-Identifier: MPL-2.0
// sprig's JSON, paths, encodings and regular expressions.

import { posix } from 'node:path';
import { base32 } from '@scure/base';
import { defineFunction, defineStringFunction, intArg, stringArg } from '../values/arguments.ts';
import { fromBase64 } from '../values/base64.ts';
import { bytesOfText, textOfBytes } from '../values/bytes.ts';
import { parseJson, toJsonString } from '../values/json.ts';
import { matchesOf, patternWeight, replaceMatches } from '../values/regex.ts';
import type { FunctionTable, Value } from '../values/value.ts';

const toJson = defineFunction(1, (value) => toJsonString(value, { pretty: false, html: true }));
const toPrettyJson = defineFunction(1, (value) => toJsonString(value, { pretty: true, html: true }));
const toRawJson = defineFunction(1, (value) => toJsonString(value, { pretty: false, html: false }));

const json: FunctionTable = {
  toJson,
  mustToJson: toJson,
  toPrettyJson,
  mustToPrettyJson: toPrettyJson,
  toRawJson,
  mustToRawJson: toRawJson,
  mustFromJson: defineStringFunction(1, (text = '') => parseJson(text)),
  fromJson: defineStringFunction(1, (text = '') => {
    try {
      return parseJson(text);
    } catch {
      return undefined;
    }
  }),
};

const cleaned = (path = ''): string => {
  const clean = posix.normalize(path);
  return clean.length > 1 ? clean.replace(/\/$/, '') : clean;
};
const dirOf = (path = ''): string => cleaned(path.slice(0, path.lastIndexOf('/') + 1));
const baseOf = (path = ''): string => (path === '' ? '.' : posix.basename(path) || '/');
const extensionOf = (path = ''): string => /\.[^./]*$/.exec(path)?.[0] ?? '';
const isAbsolute = (path = ''): boolean => path.startsWith('/');

const paths: FunctionTable = {
  base: defineStringFunction(1, baseOf),
  osBase: defineStringFunction(1, baseOf),
  dir: defineStringFunction(1, dirOf),
  osDir: defineStringFunction(1, dirOf),
  clean: defineStringFunction(1, cleaned),
  osClean: defineStringFunction(1, cleaned),
  ext: defineStringFunction(1, extensionOf),
  osExt: defineStringFunction(1, extensionOf),
  isAbs: defineStringFunction(1, isAbsolute),
  osIsAbs: defineStringFunction(1, isAbsolute),
};

const base32Digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

/** Decodes base32. Like Go and unlike the library, it ignores leftover bits, which random TOTP secrets have. */
function fromBase32(text: string): Uint8Array {
  const digits = text.replace(/(?<!=)=+$/, '');
  if (text.length % 8 !== 0 || !/^[A-Z2-7]*$/.test(digits)) throw new Error('the text is not valid base32');
  const bits = Array.from(digits, (c) => base32Digits.indexOf(c).toString(2).padStart(5, '0')).join('');
  return Uint8Array.from(bits.match(/.{8}/g) ?? [], (byte) => Number.parseInt(byte, 2));
}

const encodings: FunctionTable = {
  b64enc: defineStringFunction(1, (text = '') => bytesOfText(text).toString('base64')),
  b64dec: defineStringFunction(1, (text = '') => fromBase64(text, 'base64')),
  b32enc: defineStringFunction(1, (text = '') => base32.encode(bytesOfText(text))),
  b32dec: defineStringFunction(1, (text = '') => textOfBytes(fromBase32(text))),
};

function found(pattern: Value, text: Value, count: number): readonly string[] {
  const all: string[] = [];
  for (const { from, to } of matchesOf(stringArg(pattern), stringArg(text))) {
    if (count >= 0 && all.length >= count) break;
    all.push(stringArg(text).slice(from, to));
  }
  return all;
}

function splitBy(pattern: string, text: string, count: number): readonly string[] {
  if (count === 0) return [];
  if (text === '' && pattern !== '') return [''];
  const parts: string[] = [];
  let at = 0;
  let end = 0;
  for (const { from, to } of matchesOf(pattern, text)) {
    if (count > 0 && parts.length === count - 1) break;
    end = from;
    if (to !== 0) parts.push(text.slice(at, end));
    at = to;
  }
  if (end !== text.length) parts.push(text.slice(at));
  return parts;
}

const searches: FunctionTable = {
  regexMatch: defineFunction(2, (pattern, text) => found(pattern, text, 1).length > 0),
  regexFind: defineFunction(2, (pattern, text) => found(pattern, text, 1)[0] ?? ''),
  regexFindAll: defineFunction(3, (pattern, text, count) => found(pattern, text, intArg(count))),
  regexReplaceAll: defineStringFunction(3, (pattern = '', text = '', to = '') =>
    replaceMatches(pattern, text, to),
  ),
  regexReplaceAllLiteral: defineStringFunction(3, (pattern = '', text = '', to = '') =>
    replaceMatches(pattern, text, to, true),
  ),
  regexSplit: defineFunction(3, (pattern, text, count) =>
    splitBy(stringArg(pattern), stringArg(text), intArg(count)),
  ),
};

const patterns: FunctionTable = Object.fromEntries(
  Object.entries(searches).map(([name, known]) => [name, { ...known, weight: patternWeight }]),
);

/** sprig's functions for JSON, paths, encodings and regular expressions. */
export const formatFunctions: FunctionTable = {
  ...json,
  ...paths,
  ...encodings,
  ...patterns,
  ...Object.fromEntries(Object.entries(patterns).map(([name, known]) => [`mustR${name.slice(1)}`, known])),
  regexQuoteMeta: defineStringFunction(1, (text = '') => text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&')),
};
