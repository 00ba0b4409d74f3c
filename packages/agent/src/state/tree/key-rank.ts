// SPDX-License-Identifier: MPL-2.0
// Maps the start of a key to a small number, its rank. Comparing strings among a million IDs causes cache misses, while
// ranks are contiguous in memory and distinguish nearly all IDs.

/** Characters that count: 19 to this power is still a small integer to V8. */
const rankedChars = 7;
/** One digit per hexadecimal character, plus one each for the characters below, between and above them. */
const base = 19;
const below = 0;
const between = 11;
const above = 18;
const weights = Int32Array.from({ length: rankedChars }, (_, at) => base ** (rankedChars - 1 - at));
/**
 * The size of the numeric range that B+tree keys with the same first two characters occupy, when keys are converted to
 * sortable numbers (ranks) for fast comparison.
 */
export const ranksOfTwoChars = base ** (rankedChars - 2);

/**
 * Returns a number (rank) that orders B+tree keys by their first characters, to avoid string comparisons. A smaller
 * rank means a smaller key, and equal ranks are inconclusive.
 */
export function keyRank(key: string): number {
  const length = Math.min(key.length, rankedChars);
  let rank = 0;
  for (let at = 0; at < length; at++) {
    const digit = digitOf(key.charCodeAt(at));
    rank += digit * (weights[at] as number);
    // Many characters map to these digits, so later characters must not affect the rank.
    if (digit === below || digit === between || digit === above) break;
  }
  return rank;
}

function digitOf(code: number): number {
  if (code <= 0x39) return code < 0x30 ? below : code - 0x30 + 1;
  if (code < 0x61) return between;
  return code <= 0x66 ? code - 0x61 + 12 : above;
}
