// SPDX-License-Identifier: MPL-2.0
// The regular expressions of middlewares. Tenants write them, so they are RE2's, which match in linear time.

import type { RE2JS } from 're2js';
import { compileRe2, regexSize } from '#base';

/** Maximum estimated number of instructions in a regular expression of an ingress middleware. Larger ones are rejected. */
const maxMiddlewarePatternSize = 300;
/** Maximum number of matches that an ingress middleware replaces in one URL. Further ones stay. */
const maxReplacements = 8;
const cachedPatterns = 256;

const compiled = new Map<string, RE2JS>();

/** Compiles a middleware's regular expression. Returns undefined if it is invalid or too large. */
export function middlewarePattern(text: string): RE2JS | undefined {
  const known = compiled.get(text);
  if (known || regexSize(text) > maxMiddlewarePatternSize) return known;
  try {
    const pattern = compileRe2(text);
    if (compiled.size >= cachedPatterns) compiled.clear();
    compiled.set(text, pattern);
    return pattern;
  } catch {
    return undefined;
  }
}

/** Replaces a pattern's matches as Go does, with `$1`, `${1}` and `${name}`. Returns undefined if there is none. */
export function replaceMatches(pattern: RE2JS, text: string, replacement: string): string | undefined {
  const matcher = pattern.matcher(text);
  const groupOf = (name: string): string => {
    const named = pattern.namedGroups();
    const index = /^\d+$/.test(name) ? Number(name) : Object.hasOwn(named, name) ? named[name] : undefined;
    return index === undefined || index > pattern.groupCount() ? '' : (matcher.group(index) ?? '');
  };
  let result: string | undefined;
  let end = 0;
  for (let count = 0; count < maxReplacements && matcher.find(); count++) {
    // Go ignores an empty match directly after another.
    if (result !== undefined && matcher.end() === end) continue;
    const expanded = replacement.replace(/\$(?:\{(\w+)\}|(\w+)|\$)/g, (_, braced?: string, bare?: string) => {
      const name = braced ?? bare;
      return name === undefined ? '$' : groupOf(name);
    });
    result = `${result ?? ''}${text.slice(end, matcher.start())}${expanded}`;
    end = matcher.end();
  }
  return result === undefined ? undefined : result + text.slice(end);
}
