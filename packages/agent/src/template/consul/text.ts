// SPDX-License-Identifier: MPL-2.0
// consul-template's string functions. The value is the last argument, so that it can be piped in.

import { createHash, createHmac } from 'node:crypto';
import { listOf, mapFrom, takes, takesTexts, textOf, wholeOf } from '../values/arguments.ts';
import { fromBase64 } from '../values/base64.ts';
import { bytesOfText } from '../values/bytes.ts';
import { lowerCase, replacedAll, splitText, trimmed, upperCase, withoutEnd } from '../values/cut.ts';
import { checkText } from '../values/limits.ts';
import { compilePattern, patternWeight, replaceMatches } from '../values/regex.ts';
import type { FunctionTable } from '../values/value.ts';

/** Spaces before each line that is not empty. */
function indented(spaces: number, text: string): string {
  if (spaces < 0) throw new Error('indent value must be a positive integer');
  checkText(text.length + text.split('\n').length * spaces);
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
  const inner = text.trim();
  return inner === '' ? [] : splitText(inner, by);
}

const hash = (algorithm: string, text: string): string =>
  createHash(algorithm).update(bytesOfText(text)).digest('hex');

/** consul-template's functions for strings, regular expressions, base64 and hashes. */
export const textFunctions: FunctionTable = {
  toLower: takesTexts(1, (text = '') => lowerCase(text)),
  toUpper: takesTexts(1, (text = '') => upperCase(text)),
  toTitle: { ...takesTexts(1, (text = '') => titled(text)), weight: 16 },
  trim: takesTexts(2, (cutset = '', text = '') => trimmed(text, cutset)),
  trimPrefix: takesTexts(2, (start = '', text = '') =>
    text.startsWith(start) ? text.slice(start.length) : text,
  ),
  trimSuffix: takesTexts(2, (end = '', text = '') => withoutEnd(text, end)),
  trimSpace: takesTexts(1, (text = '') => text.trim()),
  split: takesTexts(2, (by = '', text = '') => split(by, text)),
  splitToMap: takesTexts(3, (by = '', colon = '', text = '') =>
    mapFrom(
      split(by, text).flatMap((pair) => {
        const at = pair.indexOf(colon);
        return at < 0 ? [] : [[pair.slice(0, at), pair.slice(at + colon.length)] as const];
      }),
    ),
  ),
  join: takes(2, (by, list) => {
    const texts = listOf(list).map(textOf);
    checkText(texts.reduce((sum, text) => sum + text.length + textOf(by).length, 0));
    return texts.join(textOf(by));
  }),
  indent: takes(2, (spaces, text) => indented(wholeOf(spaces), textOf(text))),
  replaceAll: takesTexts(3, (from = '', to = '', text = '') => replacedAll(text, from, to)),
  regexReplaceAll: {
    ...takesTexts(3, (pattern = '', to = '', text = '') => replaceMatches(pattern, text, to)),
    weight: patternWeight,
  },
  regexMatch: {
    ...takesTexts(2, (pattern = '', text = '') => compilePattern(pattern, text).find()),
    weight: patternWeight,
  },
  base64Encode: takesTexts(1, (text = '') => bytesOfText(text).toString('base64')),
  base64Decode: takesTexts(1, (text = '') => fromBase64(text, 'base64')),
  base64URLEncode: takesTexts(1, (text = '') => urlSafe(bytesOfText(text).toString('base64'))),
  base64URLDecode: takesTexts(1, (text = '') => fromBase64(text, 'base64url')),
  sha256Hex: takesTexts(1, (text = '') => hash('sha256', text)),
  md5sum: takesTexts(1, (text = '') => hash('md5', text)),
  hmacSHA256Hex: takesTexts(2, (text = '', key = '') =>
    createHmac('sha256', bytesOfText(key)).update(bytesOfText(text)).digest('hex'),
  ),
};
