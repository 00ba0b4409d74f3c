// SPDX-License-Identifier: MPL-2.0
// Glob patterns in ACL policies. `*` matches any characters at any position. There are no other wildcards and no
// escapes.

export class Pattern {
  readonly text: string;
  /** Has no `*`: matches one name only. */
  readonly exact: boolean;
  /** Characters that are not `*`. Of several patterns that match a name, the one with the most is the nearest. */
  readonly literals: number;
  readonly #parts: readonly string[];

  constructor(text: string) {
    this.text = text.replace(/\*+/g, '*');
    this.#parts = this.text.split('*');
    this.exact = this.#parts.length === 1;
    this.literals = this.text.length - this.#parts.length + 1;
  }

  /** Linear: each part is looked for once, behind the one before it. */
  matches(name: string): boolean {
    if (this.exact) return name === this.text;
    const first = this.#parts[0] ?? '';
    const last = this.#parts.at(-1) ?? '';
    if (name.length < this.literals || !name.startsWith(first) || !name.endsWith(last)) return false;
    const end = name.length - last.length;
    let at = first.length;
    for (let index = 1; index < this.#parts.length - 1; index++) {
      const part = this.#parts[index] ?? '';
      const found = name.indexOf(part, at);
      if (found < 0) return false;
      at = found + part.length;
    }
    return at <= end;
  }
}
