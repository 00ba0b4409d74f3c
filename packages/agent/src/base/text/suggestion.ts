// SPDX-License-Identifier: MPL-2.0
// Spelling suggestions for "Did you mean …?" hints.

/** Returns the candidate closest to `word`, if it is close enough for `word` to be a typo. */
export function closestMatch(word: string, candidates: Iterable<string>): string | undefined {
  // A user's name of any length would make this slow for nothing.
  if (word.length > 64) return undefined;
  const limit = Math.max(1, Math.floor(word.length / 3));
  let best: string | undefined;
  let bestDistance = limit + 1;
  for (const candidate of candidates) {
    if (candidate === word || Math.abs(candidate.length - word.length) > limit) continue;
    const distance = editDistance(word.toLowerCase(), candidate.toLowerCase());
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/** Returns ` Did you mean "x"?` to append to a sentence, or '' if no candidate is close. */
export function didYouMean(word: string, candidates: Iterable<string>): string {
  const name = closestMatch(word, candidates);
  return name === undefined ? '' : ` Did you mean ${JSON.stringify(name)}?`;
}

/**
 * Returns the edit distance between two strings, counting insertions, deletions, substitutions and adjacent
 * transpositions.
 */
export function editDistance(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const same = a[i - 1] === b[j - 1] ? 0 : 1;
      let cost = Math.min((last[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, (last[j - 1] ?? 0) + same);
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) {
        cost = Math.min(cost, (beforeLast[j - 2] ?? 0) + 1);
      }
      row.push(cost);
    }
    beforeLast = last;
    last = row;
  }
  return last[b.length] ?? 0;
}
