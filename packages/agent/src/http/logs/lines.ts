// SPDX-License-Identifier: MPL-2.0
// Splits chunks of a task's output into lines, and extracts their timestamps where they have any.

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

const atStart = /^\W{0,3}(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d{1,9})?)(Z|[+-]\d\d:?\d\d)?/;
/** `"time":"…"`, `"ts":1700000000.12`, `time=…`: as loggers write JSON and logfmt */
const named = /(?:"(?:time|timestamp|@timestamp|ts)"\s*:\s*|\b(?:time|ts)=)"?(\d[\d.:TZ+-]{9,35})/;

/**
 * Extracts the timestamp at the start of a log line or in a named field, in Unix milliseconds. Returns undefined if
 * there is none.
 */
export function timeIn(line: string): number | undefined {
  const start = atStart.exec(line);
  if (start)
    return valid(Date.parse(`${(start[1] ?? '').replace(' ', 'T').replace(',', '.')}${start[2] ?? 'Z'}`));
  const text = named.exec(line.slice(0, 500))?.[1];
  if (text === undefined) return undefined;
  if (!/^\d+(\.\d+)?$/.test(text)) return valid(Date.parse(text));
  const number = Number(text);
  // Seconds, milliseconds, or nanoseconds.
  return valid(number < 1e11 ? number * 1000 : number < 1e14 ? number : number / 1e6);
}

const valid = (ms: number): number | undefined => (ms > 0 && ms < 4e12 ? ms : undefined);
