// SPDX-License-Identifier: MPL-2.0
// Splits a task's output into lines. Pure.

/**
 * Maximum length in characters of a line in a job's merged logs. Longer lines are split, since a task may never write a
 * newline.
 */
export const maxLineLength = 32_768;

const withoutCarriageReturn = (line: string): string => (line.endsWith('\r') ? line.slice(0, -1) : line);

/** Splits a stream of UTF-8 chunks into lines of limited length. */
export class LineSplitter {
  readonly #decoder = new TextDecoder();
  #rest = '';
  /** Whether `flush` has returned the start of the current line. */
  #isFlushed = false;

  /** Lines that are complete by now. */
  push(bytes: Uint8Array): string[] {
    const lines = (this.#rest + this.#decoder.decode(bytes, { stream: true })).split('\n');
    this.#rest = lines.pop() ?? '';
    while (this.#rest.length > maxLineLength) {
      lines.push(this.#rest.slice(0, maxLineLength));
      this.#rest = this.#rest.slice(maxLineLength);
    }
    const texts = lines.map(withoutCarriageReturn);
    if (this.#isFlushed && texts.length > 0) {
      this.#isFlushed = false;
      if (texts[0] === '') texts.shift();
    }
    return texts;
  }

  /** Whether text is waiting for its newline. */
  get hasPartialLine(): boolean {
    return withoutCarriageReturn(this.#rest) !== '';
  }

  /** Returns the text that is waiting for its newline, if any. A newline directly after it adds no empty line. */
  flush(): string[] {
    if (!this.hasPartialLine) return [];
    const text = withoutCarriageReturn(this.#rest);
    this.#rest = '';
    this.#isFlushed = true;
    return [text];
  }

  /** Returns the unterminated last line, if any. */
  end(): string[] {
    const rest = this.#rest + this.#decoder.decode();
    this.#rest = '';
    return rest === '' ? [] : [rest];
  }
}
