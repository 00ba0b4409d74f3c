// SPDX-License-Identifier: MPL-2.0
// Estimates the cost of an RE2 pattern without compiling it. RE2 matches in linear time, but the factor is the size of
// the compiled program, and counted repetitions turn a pattern of 1,000 characters into a million instructions.

import { AppError } from '../errors.ts';

/**
 * Maximum estimated number of instructions in one regular expression, with counted repetitions expanded. Larger ones
 * are rejected.
 */
export const maxRegexSize = 20_000;

/** Compile cost of a Unicode class such as `\pL`, in instructions. */
const unicodeClassCost = 200;
/** Compile cost of a case-insensitive range that ends beyond ASCII, in instructions: each code point is folded. */
const foldedRangeCost = 4_000;

/** One token: quoted text, an escape, a character class, a counted repetition, or a single character. */
const token =
  /\\Q[\s\S]*?(?:\\E|$)|\\[pPx]\{\w*\}|\\[\s\S]|\[\^?\]?(?:\[:\^?[a-z]{1,6}:\]|\\[\s\S]?|[^\]\\])*\]?|\{((?:0|[1-9]\d*))(?:,((?:0|[1-9]\d*)?))?\}|[\s\S]/g;

/** Upper estimate of the instructions that the pattern compiles to. Invalid patterns get a size too. */
export function regexSize(pattern: string): number {
  if (pattern.length > maxRegexSize) return pattern.length;
  const outer: number[] = [];
  let size = 0;
  /** size of the operand that a repetition would apply to */
  let last = 0;
  for (const { 0: text, 1: least, 2: most, index } of pattern.matchAll(token)) {
    if (text === '(') {
      outer.push(size);
      size = 0;
    } else if (text === ')') {
      // A flag group such as `(?i)` is no operand: a repetition after it applies to what precedes it.
      const before = outer.pop() ?? 0;
      const isFlags = /\(\?[a-zA-Z-]*$/.test(pattern.slice(pattern.lastIndexOf('(', index), index));
      last = size + 2 + (isFlags ? before : 0);
      size += before + 2;
    } else if (least !== undefined) {
      const copies = Math.min(maxRegexSize, Math.max(1, Number(least), Number(most ?? 0)));
      const repeated = Math.min(Number.MAX_SAFE_INTEGER, (last + 1) * copies);
      size += repeated - last;
      last = repeated;
    } else if (text === '*' || text === '+' || text === '?') {
      size += 2;
      last += 2;
    } else {
      const isQuoted = text.startsWith('\\Q');
      size += isQuoted ? text.length : 1;
      // Empty quoted text is no operand either.
      if (text !== '\\Q\\E') last = 1;
    }
  }
  return outer.reduce((sum, part) => sum + part, size) + classCost(pattern);
}

function classCost(pattern: string): number {
  const count = (of: RegExp): number => pattern.match(of)?.length ?? 0;
  const ignoresCase = /\(\?[a-zA-Z]*i/.test(pattern);
  const folded = ignoresCase ? count(/-(?:\\x\{|[\u0600-\uffff])/g) : 0;
  return count(/\\[pP]/g) * unicodeClassCost + folded * foldedRangeCost;
}

/**
 * Returns `regexSize(pattern)`.
 * @throws AppError `invalid` if it exceeds `maxRegexSize`
 */
export function checkRegexSize(pattern: string): number {
  const size = regexSize(pattern);
  if (size <= maxRegexSize) return size;
  throw new AppError(
    'invalid',
    `the regular expression is too large (more than ${maxRegexSize} instructions): use smaller repetition counts`,
  );
}
