// SPDX-License-Identifier: MPL-2.0
import { GoMap, isTrue } from './value.ts';

/**
 * Deep-merges two template maps into a new one. Without `overwrites`, `from` only fills keys that are missing or empty.
 */
export function mergeMaps(into: GoMap, from: GoMap, overwrites: boolean): GoMap {
  const entries = new Map(into.entries);
  for (const [key, value] of from.entries) {
    const known = entries.get(key);
    if (known instanceof GoMap && value instanceof GoMap)
      entries.set(key, mergeMaps(known, value, overwrites));
    else if (overwrites || !isTrue(known)) entries.set(key, value);
  }
  return new GoMap(entries);
}
