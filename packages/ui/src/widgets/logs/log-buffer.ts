// SPDX-License-Identifier: MPL-2.0
// The in-memory buffer of the log viewer.

import { plainText } from './ansi.ts';

/** Maximum number of task log lines that the web UI's log viewer buffers. Beyond it, the oldest tenth is dropped. */
export const maxLines = 1_000_000;
/** Maximum characters displayed of one log line. Search and download use the whole line. */
export const maxLineLength = 10_000;

/** One task log line in the web UI's log viewer, with its source and time. */
export interface LogLine {
  /** Index into the list of log sources. */
  readonly source: number;
  readonly text: string;
  /** The whole line, if `text` is changed for display. */
  readonly whole?: string;
  /** Unix milliseconds, if known. */
  readonly at: number | undefined;
}

/** Selects the lines that the web UI's log viewer shows or highlights, by search pattern and log stream. */
export interface LogFilter {
  /** Undefined matches all lines. */
  readonly pattern: RegExp | undefined;
  /** `mark` highlights matches, `with` shows only matching lines, and `without` hides them. */
  readonly mode: 'mark' | 'with' | 'without';
  readonly hidden: ReadonlySet<number>;
}

/** The log filter that shows every line. */
export const noFilter: LogFilter = { pattern: undefined, mode: 'mark', hidden: new Set() };

/** The bounded buffer of task log lines behind the web UI's log viewer, in arrival order and with a filtered view. */
export class LogBuffer {
  #lines: LogLine[] = [];
  #shown: number[] = [];
  #wanted: LogFilter = noFilter;
  /** Number of lines dropped because the buffer was full. */
  dropped = 0;

  get length(): number {
    return this.#lines.length;
  }

  /** Indexes of the lines that pass the filter. */
  get shown(): readonly number[] {
    return this.#shown;
  }

  line(at: number): LogLine | undefined {
    return this.#lines[at];
  }

  add({ source, text, at }: LogLine): void {
    const cut = text.length - maxLineLength;
    // Rows are counted by characters, so a tab must not take more than one column.
    const shown = (cut > 0 ? `${text.slice(0, maxLineLength)} … ${cut} more` : text).replaceAll('\t', '    ');
    this.#lines.push(shown === text ? { source, text, at } : { source, text: shown, whole: text, at });
    this.#show(this.#lines.length - 1);
    if (this.#lines.length > maxLines) this.#dropOldest();
  }

  setFilter(wanted: LogFilter): void {
    this.#wanted = wanted;
    this.#shown = [];
    for (let at = 0; at < this.#lines.length; at++) this.#show(at);
  }

  clear(): void {
    this.#lines = [];
    this.#shown = [];
    this.dropped = 0;
  }

  /** Returns the next or previous visible row that matches the pattern, wrapping around, or -1. */
  find(from: number, step: 1 | -1): number {
    const { pattern } = this.#wanted;
    const count = this.#shown.length;
    for (let i = 1; pattern && i <= count; i++) {
      const row = (((from + i * step) % count) + count) % count;
      if (this.#fits(this.#shown[row] ?? 0, pattern)) return row;
    }
    return -1;
  }

  *plainLines(name: (source: number) => string): Generator<string> {
    for (const at of this.#shown) {
      const line = this.#lines[at];
      if (line) yield `${name(line.source)}${plainText(line.whole ?? line.text)}\n`;
    }
  }

  #show(at: number): void {
    const { pattern, mode, hidden } = this.#wanted;
    if (hidden.has(this.#lines[at]?.source ?? 0)) return;
    if (pattern && mode !== 'mark' && this.#fits(at, pattern) !== (mode === 'with')) return;
    this.#shown.push(at);
  }

  #fits(at: number, pattern: RegExp): boolean {
    const line = this.#lines[at];
    return pattern.test(plainText(line?.whole ?? line?.text ?? ''));
  }

  #dropOldest(): void {
    const count = Math.ceil(maxLines / 10);
    this.#lines = this.#lines.slice(count);
    this.dropped += count;
    this.setFilter(this.#wanted);
  }
}

/** Returns the regular expression of a log search that has the form `/text/`. */
const typedPattern = (text: string): string | undefined => /^\/(.+)\/$/.exec(text)?.[1];

/** Returns the pattern that finds a text in log lines, ignoring case. */
export const literalPattern = (text: string): RegExp =>
  new RegExp(text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'), 'i');

/** Parses a log search: `/text/` is a regular expression and anything else is literal. Undefined if empty or invalid. */
export function parseSearchPattern(text: string): RegExp | undefined {
  const typed = typedPattern(text);
  if (text.trim() === '') return undefined;
  try {
    return typed === undefined ? literalPattern(text) : new RegExp(typed, 'i');
  } catch {
    return undefined;
  }
}
