// SPDX-License-Identifier: MPL-2.0
// regex_replace with RE2 patterns, which take linear time whatever the pattern is.

import { compileRe2, maxRegexSize, regexSize } from '#base';
import type { Budget } from '../../budget.ts';
import { ArgumentError } from '../spec.ts';

/** Maximum length in characters of a regular expression in an HCL function. Longer ones are an error. */
const maxPatternLength = 1000;

/** `$1`, `${1}`, `$name`, `${name}` and `$$` in the replacement, as in Go. */
const reference = /\$(?:\$|\{(\w+)\}|(\w+))/g;

/**
 * Replaces every match of an RE2 pattern for HCL's string functions, counting the search against the evaluation's
 * resource limits.
 */
export function regexReplace(value: string, change: { pattern: string; by: string }, budget: Budget): string {
  const { pattern, by } = change;
  const size = regexSize(pattern);
  if (pattern.length > maxPatternLength || size > maxRegexSize) {
    throw new ArgumentError(1, 'the pattern is too large');
  }
  // In the worst case, a search runs each instruction at each character.
  budget.charge(200 + size * 4 + (value.length + 1) * (4 + (size >> 2)));
  const matcher = compile(pattern).matcher(value);
  let result = '';
  let from = 0;
  while (matcher.find()) {
    // As in Go, an empty match directly after another match is not replaced.
    if (matcher.end() === from && matcher.start() > 0) continue;
    const expanded = by.replace(reference, (whole: string, braced?: string, bare?: string) => {
      const text = whole === '$$' ? '$' : groupText(matcher, braced ?? bare ?? '');
      budget.charge(1 + (text.length >> 4));
      return text;
    });
    result += value.slice(from, matcher.start()) + expanded;
    budget.chargeText(result.length);
    budget.charge(1);
    from = matcher.end();
  }
  return result + value.slice(from);
}

type Matcher = ReturnType<import('re2js').RE2JS['matcher']>;

/** A group that didn't take part or doesn't exist is empty. */
function groupText(matcher: Matcher, name: string): string {
  const number = /^\d+$/.test(name) ? Number(name) : undefined;
  if (number !== undefined) return number <= matcher.groupCount() ? (matcher.group(number) ?? '') : '';
  try {
    return matcher.group(name) ?? '';
  } catch {
    return '';
  }
}

function compile(pattern: string): import('re2js').RE2JS {
  try {
    return compileRe2(pattern);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new ArgumentError(1, `invalid regular expression: ${reason}`);
  }
}
