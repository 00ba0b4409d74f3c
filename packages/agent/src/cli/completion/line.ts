// SPDX-License-Identifier: MPL-2.0
// Splits the command line that a shell passes for completion.

/** A partial command line for shell completion, split into words up to the cursor. */
export interface TypedLine {
  /** The complete words after the executable's name. */
  readonly before: readonly string[];
  /** The word being typed, or '' after a space. */
  readonly current: string;
}

/** Maximum length in characters of a command line that shell completion examines. The rest is ignored. */
const maxLineLength = 64 * 1024;

/**
 * Splits a line up to the cursor like a shell, honoring quotes and backslashes. An open quote ends with the line.
 */
export function typedLine(line: string, point?: number): TypedLine {
  const text = line.slice(0, Math.min(point ?? line.length, maxLineLength));
  const words: string[] = [];
  let word = '';
  let started = false;
  let quote = '';
  for (let i = 0; i < text.length; i++) {
    const c = text[i] ?? '';
    if (quote !== '') {
      if (c === quote) quote = '';
      else if (c === '\\' && quote === '"' && i + 1 < text.length) word += text[++i];
      else word += c;
      continue;
    }
    if (c === ' ' || c === '\t' || c === '\n') {
      if (started) words.push(word);
      word = '';
      started = false;
      continue;
    }
    started = true;
    if (c === '"' || c === "'") quote = c;
    else if (c === '\\' && i + 1 < text.length) word += text[++i];
    else word += c;
  }
  return started && words.length === 0
    ? { before: [], current: '' }
    : { before: words.slice(1), current: word };
}
