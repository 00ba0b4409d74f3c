// SPDX-License-Identifier: MPL-2.0
// Source text and positions in it. Lines and columns are computed on demand, which keeps syntax nodes cheap.

/** A line and column position in an HCL source file. */
export interface Position {
  /** From 1. */
  readonly line: number;
  /** In characters (code points), from 1. */
  readonly column: number;
}

/** The text of an HCL file, with conversion from offsets to lines and columns. */
export class Source {
  readonly name: string;
  readonly text: string;
  #lineStarts: number[] | undefined;
  readonly #hidden: { start: number; end: number }[] = [];

  constructor(name: string, text: string) {
    this.name = name;
    this.text = text;
  }

  position(offset: number): Position {
    const starts = this.#lines();
    let low = 0;
    let high = starts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((starts[middle] ?? 0) <= offset) low = middle;
      else high = middle - 1;
    }
    const lineStart = starts[low] ?? 0;
    const column = countCodePoints(this.text, lineStart, offset) + 1;
    return { line: low + 1, column };
  }

  /** Text of a line (from 1) without its end. */
  line(number: number): string {
    const starts = this.#lines();
    const start = starts[number - 1];
    if (start === undefined) return '';
    return this.#masked(start, starts[number] ?? this.text.length).replace(/\r?\n$/, '');
  }

  /** Redacts a range, such as a secret, from every source excerpt. */
  hide(range: { start: number; end: number }): void {
    this.#hidden.push({ start: range.start, end: range.end });
  }

  #masked(start: number, end: number): string {
    let line = this.text.slice(start, end);
    for (const hidden of this.#hidden) {
      const from = Math.max(hidden.start, start) - start;
      const until = Math.min(hidden.end, end) - start;
      if (from < until) line = line.slice(0, from) + '*'.repeat(until - from) + line.slice(until);
    }
    return line;
  }

  range(start: number, end: number): Range {
    return new Range(this, start, end);
  }

  #lines(): number[] {
    if (this.#lineStarts) return this.#lineStarts;
    const starts = [0];
    for (let at = this.text.indexOf('\n'); at >= 0; at = this.text.indexOf('\n', at + 1)) starts.push(at + 1);
    this.#lineStarts = starts;
    return starts;
  }
}

function countCodePoints(text: string, from: number, to: number): number {
  let count = 0;
  for (let i = from; i < to; i++) {
    const unit = text.charCodeAt(i);
    // The second half of a surrogate pair belongs to the character before it.
    if (unit >= 0xdc00 && unit <= 0xdfff && i > from) continue;
    count++;
  }
  return count;
}

/** A half-open range in HCL source text, from `start` up to but excluding `end`, in UTF-16 offsets. */
export class Range {
  readonly source: Source;
  readonly start: number;
  readonly end: number;

  constructor(source: Source, start: number, end: number) {
    this.source = source;
    this.start = start;
    this.end = end;
  }

  get startPosition(): Position {
    return this.source.position(this.start);
  }

  get endPosition(): Position {
    return this.source.position(this.end);
  }

  get text(): string {
    return this.source.text.slice(this.start, this.end);
  }

  /** From the start of this range to the end of the other. */
  to(other: Range): Range {
    return new Range(this.source, this.start, Math.max(this.end, other.end));
  }

  /** `file:line,column-column`, or `file:line,column-line,column` when it spans lines. */
  toString(): string {
    const from = this.startPosition;
    const until = this.endPosition;
    const end = until.line === from.line ? `${until.column}` : `${until.line},${until.column}`;
    return `${this.source.name}:${from.line},${from.column}-${end}`;
  }
}
