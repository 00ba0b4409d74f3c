// SPDX-License-Identifier: MPL-2.0
// sprig's JSON, paths, encodings and regular expressions.

import { posix } from 'node:path';
import { takes, takesTexts, textOf, wholeOf } from '../values/arguments.ts';
import { fromBase64 } from '../values/base64.ts';
import { bytesOfText, textOfBytes } from '../values/bytes.ts';
import { jsonText, parseJson } from '../values/json.ts';
import { matchesOf, patternWeight, replaceMatches } from '../values/regex.ts';
import type { FunctionTable, Value } from '../values/value.ts';

const toJson = takes(1, (value) => jsonText(value, { pretty: false, html: true }));
const toPrettyJson = takes(1, (value) => jsonText(value, { pretty: true, html: true }));
const toRawJson = takes(1, (value) => jsonText(value, { pretty: false, html: false }));

const json: FunctionTable = {
  toJson,
  mustToJson: toJson,
  toPrettyJson,
  mustToPrettyJson: toPrettyJson,
  toRawJson,
  mustToRawJson: toRawJson,
  mustFromJson: takesTexts(1, (text = '') => parseJson(text)),
  fromJson: takesTexts(1, (text = '') => {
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
  base: takesTexts(1, baseOf),
  osBase: takesTexts(1, baseOf),
  dir: takesTexts(1, dirOf),
  osDir: takesTexts(1, dirOf),
  clean: takesTexts(1, cleaned),
  osClean: takesTexts(1, cleaned),
  ext: takesTexts(1, extensionOf),
  osExt: takesTexts(1, extensionOf),
  isAbs: takesTexts(1, isAbsolute),
  osIsAbs: takesTexts(1, isAbsolute),
};

const base32Digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

function toBase32(bytes: Uint8Array): string {
  const bits = Array.from(bytes, (byte) => byte.toString(2).padStart(8, '0')).join('');
  const digits = (bits.match(/.{1,5}/g) ?? []).map(
    (five) => base32Digits[Number.parseInt(five.padEnd(5, '0'), 2)],
  );
  return digits.join('').padEnd(Math.ceil(digits.length / 8) * 8, '=');
}

function fromBase32(text: string): Uint8Array {
  const digits = text.replace(/(?<!=)=+$/, '');
  if (text.length % 8 !== 0 || !/^[A-Z2-7]*$/.test(digits)) throw new Error('the text is not valid base32');
  const bits = Array.from(digits, (c) => base32Digits.indexOf(c).toString(2).padStart(5, '0')).join('');
  return Uint8Array.from(bits.match(/.{8}/g) ?? [], (byte) => Number.parseInt(byte, 2));
}

const encodings: FunctionTable = {
  b64enc: takesTexts(1, (text = '') => bytesOfText(text).toString('base64')),
  b64dec: takesTexts(1, (text = '') => fromBase64(text, 'base64')),
  b32enc: takesTexts(1, (text = '') => toBase32(bytesOfText(text))),
  b32dec: takesTexts(1, (text = '') => textOfBytes(fromBase32(text))),
};

function found(pattern: Value, text: Value, count: number): readonly string[] {
  const all: string[] = [];
  for (const { from, to } of matchesOf(textOf(pattern), textOf(text))) {
    if (count >= 0 && all.length >= count) break;
    all.push(textOf(text).slice(from, to));
  }
  return all;
}

function splitBy(pattern: string, text: string, count: number): readonly string[] {
  if (count === 0) return [];
  if (text === '' && pattern !== '') return [''];
  const parts: string[] = [];
  let [at, end] = [0, 0];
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
  regexMatch: takes(2, (pattern, text) => found(pattern, text, 1).length > 0),
  regexFind: takes(2, (pattern, text) => found(pattern, text, 1)[0] ?? ''),
  regexFindAll: takes(3, (pattern, text, count) => found(pattern, text, wholeOf(count))),
  regexReplaceAll: takesTexts(3, (pattern = '', text = '', to = '') => replaceMatches(pattern, text, to)),
  regexReplaceAllLiteral: takesTexts(3, (pattern = '', text = '', to = '') =>
    replaceMatches(pattern, text, to, true),
  ),
  regexSplit: takes(3, (pattern, text, count) => splitBy(textOf(pattern), textOf(text), wholeOf(count))),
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
  regexQuoteMeta: takesTexts(1, (text = '') => text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&')),
};
