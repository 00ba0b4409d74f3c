// SPDX-License-Identifier: MPL-2.0
// Regular expressions for templates, using RE2, which matches in linear time.

import type { RE2JS } from 're2js';
import { compileRe2, maxRegexSize, regexSize } from '#base';
import { checkStringLength, maxTemplateMatched } from './limits.ts';

/**
 * The factor by which template functions that match a regular expression count more heavily against a template's
 * evaluation step limit than functions that only copy their input.
 */
export const patternWeight = 32;

type Matcher = ReturnType<RE2JS['matcher']>;

/** Maximum length in characters of a regular expression in a template. A longer one fails the rendering. */
export const maxTemplatePattern = 4_096;

/**
 * Compiles a template function's RE2 regular expression and returns a matcher for `text`.
 * @throws Error if it is invalid or either is too large
 */
export function compilePattern(pattern: string, text: string): Matcher {
  if (pattern.length > maxTemplatePattern || regexSize(pattern) > maxRegexSize)
    throw new Error(
      `the regular expression is too large: the limit is ${maxTemplatePattern} characters, and ${maxRegexSize} instructions with repetitions expanded`,
    );
  if (text.length > maxTemplateMatched)
    throw new Error(`the text is longer than ${maxTemplateMatched} characters`);
  if (!pattern.isWellFormed()) throw new Error('the regular expression is not valid UTF-8');
  let compiled: RE2JS;
  try {
    compiled = compileRe2(pattern);
  } catch {
    // its message has the pattern, which may be made of values
    throw new Error('the regular expression is not valid');
  }
  return compiled.matcher(text);
}

/** One match of a regular expression: its range, and its capture groups by number or name. */
export interface RegexMatch {
  readonly from: number;
  readonly to: number;
  readonly group: (name: string) => string;
}

/**
 * Yields all matches of a template function's regular expression in a text. As in Go, an empty match directly after
 * another match is skipped.
 */
export function* matchesOf(pattern: string, text: string): Generator<RegexMatch> {
  const matcher = compilePattern(pattern, text);
  let last = -1;
  while (matcher.find()) {
    const from = matcher.start();
    const to = matcher.end();
    if (from === to && from === last) continue;
    last = to;
    yield {
      from,
      to,
      group: (name) => {
        try {
          return matcher.group(/^\d+$/.test(name) ? Number(name) : name) ?? '';
        } catch {
          return '';
        }
      },
    };
  }
}

/**
 * Replaces all matches of a template function's regular expression in a text. Unless `literal` is set, `$1`, `${name}`
 * and `$$` in `to` are expanded.
 */
export function replaceMatches(pattern: string, text: string, to: string, literal = false): string {
  const parts: string[] = [];
  let at = 0;
  let length = 0;
  for (const match of matchesOf(pattern, text)) {
    const made = literal
      ? to
      : to.replace(/\$(?:(\$)|\{(\w+)\}|(\w+))/g, (_, dollar, braced, bare) =>
          dollar === undefined ? match.group(braced ?? bare) : '$',
        );
    parts.push(text.slice(at, match.from), made);
    length += made.length;
    checkStringLength(length);
    at = match.to;
  }
  return parts.join('') + text.slice(at);
}
