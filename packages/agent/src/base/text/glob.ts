// SPDX-License-Identifier: MPL-2.0
// Glob matching for names. `*` matches any sequence of characters, including `/` and the empty one. Every other
// character is literal, including `?`, `[` and `\`. File paths are matched by `glob` of node:fs instead.

/** Options for matching names against a glob pattern: whether case is ignored. */
export interface GlobOptions {
  /** Compares the lowercase forms of pattern and text. Default: false. */
  readonly ignoreCase?: boolean;
}

/**
 * A compiled glob pattern in which `*` matches any characters. Matching never backtracks: each literal part is searched
 * for once, after the previous one.
 */
export class Glob {
  readonly #ignoreCase: boolean;
  readonly #prefix: string;
  readonly #middle: readonly string[];
  /** Undefined when the pattern has no `*`. */
  readonly #suffix: string | undefined;

  constructor(pattern: string, { ignoreCase = false }: GlobOptions = {}) {
    const parts = (ignoreCase ? pattern.toLowerCase() : pattern).split('*');
    this.#ignoreCase = ignoreCase;
    this.#prefix = parts.shift() ?? '';
    this.#suffix = parts.pop();
    this.#middle = parts;
  }

  matches(input: string): boolean {
    const text = this.#ignoreCase ? input.toLowerCase() : input;
    if (this.#suffix === undefined) return text === this.#prefix;
    if (!text.startsWith(this.#prefix) || !text.endsWith(this.#suffix)) return false;
    let at = this.#prefix.length;
    for (const part of this.#middle) {
      const found = text.indexOf(part, at);
      if (found < 0) return false;
      at = found + part.length;
    }
    // The suffix must not overlap the parts before it.
    return at <= text.length - this.#suffix.length;
  }
}

/** Whether a text matches a glob pattern. Use `Glob` to match many texts against the same pattern. */
export function matchesGlob(pattern: string, text: string): boolean {
  return pattern.includes('*') ? new Glob(pattern).matches(text) : pattern === text;
}

/** Whether any of the patterns matches. A missing or empty list matches nothing. */
export function matchesAnyGlob(patterns: readonly string[] | null, text: string): boolean {
  return (patterns ?? []).some((pattern) => matchesGlob(pattern, text));
}
