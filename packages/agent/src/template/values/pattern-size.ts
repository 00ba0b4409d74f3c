// SPDX-License-Identifier: MPL-2.0
// Estimates the size of a regular expression after its counted repetitions are expanded, without compiling it.

/** An escape, a character class, a counted repetition, or any other character. */
const token =
  /\\Q[\s\S]*?(?:\\E|$)|\\[pPx]\{\w*\}|\\[\s\S]|\[\^?\]?(?:\[:\^?\w+:\]|\\[\s\S]|[^\]\\])*\]?|\{(\d+)(?:,(\d*))?\}|[\s\S]/g;

/**
 * Estimates the number of elements in a template's regular expression once counted repetitions such as `a{50}` are
 * expanded, so that oversized patterns can be rejected before compiling. Nested repetitions multiply.
 */
export function expandedSize(pattern: string): number {
  const outer: number[] = [];
  /** Size of the current group so far, and of its last element. */
  let [size, last] = [0, 0];
  for (const [text, low, high] of pattern.matchAll(token)) {
    if (low !== undefined) {
      const count = Math.min(Math.max(1, Number(low), Number(high || 0)), Number.MAX_SAFE_INTEGER);
      size += last * (count - 1);
      last *= count;
    } else if (text === '(') {
      outer.push(size);
      [size, last] = [0, 0];
    } else {
      last = text === ')' ? size + 1 : 1;
      size = (text === ')' ? (outer.pop() ?? 0) : size) + last;
    }
  }
  return outer.reduce((sum, each) => sum + each, size);
}
