// SPDX-License-Identifier: MPL-2.0
// consul-template's string functions. The value is the last argument, so that it can be piped in.

import { createHash, createHmac } from 'node:crypto';
import { trimCutset } from '#base';
import {
  defineFunction,
  defineStringFunction,
  intArg,
  listArg,
  mapFrom,
  stringArg,
} from '../values/arguments.ts';
import { fromBase64 } from '../values/base64.ts';
import { bytesOfText } from '../values/bytes.ts';
import { checkStringLength } from '../values/limits.ts';
import { compilePattern, patternWeight, replaceMatches } from '../values/regex.ts';
import { lowerCase, replaceAll, splitText, trimSpace, trimSuffix, upperCase } from '../values/strings.ts';
import type { FunctionTable } from '../values/value.ts';

/** Spaces before each line that is not empty. */
function indented(spaces: number, text: string): string {
  if (spaces < 0) throw new Error('indent value must be a positive integer');
  checkStringLength(text.length + text.split('\n').length * spaces);
  return text.replace(/^(?=[^\n])/gm, ' '.repeat(spaces));
}

/** The first letter of each word; the others stay. An apostrophe does not end a word. */
function titled(text: string): string {
  return text.replace(
    /(?<![\p{L}\p{N}\p{M}_]|[\p{L}\p{N}]['’.])(\p{N}*)(\p{L})/gu,
    (_, digits, letter) => `${digits}${letter.toUpperCase()}`,
  );
}

const urlSafe = (text: string): string => text.replaceAll('+', '-').replaceAll('/', '_');

function split(by: string, text: string): readonly string[] {
  const inner = trimSpace(text);
  return inner === '' ? [] : splitText(inner, by);
}

const hash = (algorithm: string, text: string): string =>
  createHash(algorithm).update(bytesOfText(text)).digest('hex');

/** consul-template's functions for strings, regular expressions, base64 and hashes. */
export const textFunctions: FunctionTable = {
  toLower: defineStringFunction(1, (text = '') => lowerCase(text)),
  toUpper: defineStringFunction(1, (text = '') => upperCase(text)),
  toTitle: { ...defineStringFunction(1, (text = '') => titled(text)), weight: 16 },
  trim: defineStringFunction(2, (cutset = '', text = '') => trimCutset(text, cutset)),
  trimPrefix: defineStringFunction(2, (start = '', text = '') =>
    text.startsWith(start) ? text.slice(start.length) : text,
  ),
  trimSuffix: defineStringFunction(2, (end = '', text = '') => trimSuffix(text, end)),
  trimSpace: defineStringFunction(1, (text = '') => trimSpace(text)),
  split: defineStringFunction(2, (by = '', text = '') => split(by, text)),
  splitToMap: defineStringFunction(3, (by = '', colon = '', text = '') =>
    mapFrom(
      split(by, text).flatMap((pair) => {
        const at = pair.indexOf(colon);
        return at < 0 ? [] : [[pair.slice(0, at), pair.slice(at + colon.length)] as const];
      }),
    ),
  ),
  join: defineFunction(2, (by, list) => {
    const texts = listArg(list).map(stringArg);
    checkStringLength(texts.reduce((sum, text) => sum + text.length + stringArg(by).length, 0));
    return texts.join(stringArg(by));
  }),
  indent: defineFunction(2, (spaces, text) => indented(intArg(spaces), stringArg(text))),
  replaceAll: defineStringFunction(3, (from = '', to = '', text = '') => replaceAll(text, from, to)),
  regexReplaceAll: {
    ...defineStringFunction(3, (pattern = '', to = '', text = '') => replaceMatches(pattern, text, to)),
    weight: patternWeight,
  },
  regexMatch: {
    ...defineStringFunction(2, (pattern = '', text = '') => compilePattern(pattern, text).find()),
    weight: patternWeight,
  },
  base64Encode: defineStringFunction(1, (text = '') => bytesOfText(text).toString('base64')),
  base64Decode: defineStringFunction(1, (text = '') => fromBase64(text, 'base64')),
  base64URLEncode: defineStringFunction(1, (text = '') => urlSafe(bytesOfText(text).toString('base64'))),
  base64URLDecode: defineStringFunction(1, (text = '') => fromBase64(text, 'base64url')),
  sha256Hex: defineStringFunction(1, (text = '') => hash('sha256', text)),
  md5sum: defineStringFunction(1, (text = '') => hash('md5', text)),
  hmacSHA256Hex: defineStringFunction(2, (text = '', key = '') =>
    createHmac('sha256', bytesOfText(key)).update(bytesOfText(text)).digest('hex'),
  ),
};
