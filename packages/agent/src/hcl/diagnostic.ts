// SPDX-License-Identifier: MPL-2.0
// Diagnostics: errors and warnings with their source positions, and their formatting.

import { AppError } from '#base';
import type { Range } from './source.ts';

/** The severity of an HCL diagnostic. */
export type Severity = 'error' | 'warning';

/** An error or warning about an HCL source. */
export interface Diagnostic {
  readonly severity: Severity;
  /** A few words, e.g. "Unsupported argument". */
  readonly summary: string;
  /** A sentence or two that explain the problem and its fix. */
  readonly detail: string;
  /** Absent only when there is no text to point at, e.g. a value from the environment. */
  readonly subject?: Range;
  /** Set if a limit was reached, so higher limits (in a worker thread) might succeed. */
  readonly limit?: true;
}

/** Maximum number of HCL diagnostics kept per file. Further ones are only counted. */
const maxKept = 50;

/**
 * Maximum number of characters of a source line printed in an HCL diagnostic. Longer lines are cut around the caret.
 */
const maxLineShown = 120;

/** Collects the errors and warnings from parsing, decoding and evaluating HCL. */
export class Diagnostics {
  readonly #list: Diagnostic[] = [];
  #errors = 0;
  #dropped = 0;

  add(diagnostic: Diagnostic): void {
    // Once a limit is reached, every later step reaches it too.
    if (diagnostic.limit && this.#list.some((each) => each.limit && each.summary === diagnostic.summary))
      return;
    if (diagnostic.severity === 'error') this.#errors++;
    if (this.#list.length < maxKept) this.#list.push(diagnostic);
    else this.#dropped++;
  }

  addAll(diagnostics: Iterable<Diagnostic>): void {
    for (const diagnostic of diagnostics) this.add(diagnostic);
  }

  error(summary: string, detail: string, subject?: Range): void {
    this.add(diagnosticOf('error', { summary, detail }, subject));
  }

  warning(summary: string, detail: string, subject?: Range): void {
    this.add(diagnosticOf('warning', { summary, detail }, subject));
  }

  get list(): readonly Diagnostic[] {
    return this.#list;
  }

  get errors(): readonly Diagnostic[] {
    return this.#list.filter((each) => each.severity === 'error');
  }

  get warnings(): readonly Diagnostic[] {
    return this.#list.filter((each) => each.severity === 'warning');
  }

  /** Whether one of the errors is a limit. */
  get limitReached(): boolean {
    return this.#list.some((each) => each.limit);
  }

  hasErrors(): boolean {
    return this.#errors > 0;
  }

  /** The number of diagnostics dropped over the limit. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Throws one AppError that shows every error, when there is one. */
  throwIfErrors(): void {
    if (this.hasErrors()) throw this.toError();
  }

  toError(): AppError {
    const more = this.#dropped > 0 ? `\n\n(and ${this.#dropped} more)` : '';
    return new AppError('invalid', formatDiagnostics(this.errors) + more);
  }
}

/** Creates an HCL error or warning with a summary, a detail and, optionally, a source range. */
export function diagnosticOf(
  severity: Severity,
  text: { summary: string; detail: string },
  subject?: Range,
): Diagnostic {
  return subject === undefined ? { severity, ...text } : { severity, ...text, subject };
}

/**
 * An error thrown while parsing or evaluating an HCL expression. The attribute's evaluator turns it into a diagnostic.
 */
export class HclError extends Error {
  override readonly name = 'HclError';
  readonly diagnostic: Diagnostic;
  constructor(summary: string, detail: string, subject?: Range) {
    super(`${summary}; ${detail}`);
    this.diagnostic = diagnosticOf('error', { summary, detail }, subject);
  }
}

/**
 * Error for an exceeded HCL limit. It aborts everything, even where other errors are caught (recovery, `try`, `can`,
 * conditionals).
 */
export class LimitError extends HclError {
  override readonly diagnostic: Diagnostic;
  constructor(summary: string, detail: string, subject?: Range) {
    super(summary, detail, subject);
    this.diagnostic = { ...diagnosticOf('error', { summary, detail }, subject), limit: true };
  }
}

/** Formats several HCL errors and warnings for display, separated by blank lines. */
export function formatDiagnostics(diagnostics: Iterable<Diagnostic>): string {
  return Array.from(diagnostics, formatDiagnostic).join('\n\n');
}

/**
 * Formats an HCL error or warning as `file:line,col-col: Summary; Detail`, followed by the source line with a caret.
 */
export function formatDiagnostic(diagnostic: Diagnostic): string {
  const head = formatHeadline(diagnostic);
  const snippet = diagnostic.subject ? formatSnippet(diagnostic.subject) : '';
  return snippet === '' ? head : `${head}\n\n${snippet}`;
}

/** Formats an HCL error or warning as one line, without the source excerpt. */
export function formatHeadline(diagnostic: Diagnostic): string {
  const at = diagnostic.subject ? `${diagnostic.subject}: ` : '';
  return `${at}${diagnostic.summary}; ${diagnostic.detail}`;
}

function formatSnippet(range: Range): string {
  const from = range.startPosition;
  const until = range.endPosition;
  const line = range.source.line(from.line);
  const start = from.column - 1;
  // A long line is shown as a window around the start of the range.
  const cut = start > maxLineShown - 20 ? start - 40 : 0;
  const { shown, more } = windowOf(line, cut);
  const end = until.line === from.line ? until.column - 1 : cut + shown.length;
  const text = `${cut > 0 ? '…' : ''}${shown.join('')}${more ? '…' : ''}`;
  const indent = start - cut + (cut > 0 ? 1 : 0);
  const width = Math.max(1, Math.min(end - start, maxLineShown - (start - cut)));
  const number = String(from.line);
  return `  ${number} | ${text}\n  ${' '.repeat(number.length)} | ${' '.repeat(indent)}${'^'.repeat(width)}`;
}

/** The characters of a line that are shown. */
function windowOf(line: string, cut: number): { shown: string[]; more: boolean } {
  const shown: string[] = [];
  let index = 0;
  for (const character of line) {
    if (index >= cut + maxLineShown) return { shown, more: true };
    if (index >= cut) shown.push(printable(character));
    index++;
  }
  return { shown, more: false };
}

/** Control characters would move the cursor or colour the terminal. A tab is shown as one space, so carets stay right. */
function printable(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  if (character === '\t') return ' ';
  return code < 0x20 || (code >= 0x7f && code < 0xa0) ? '\u{fffd}' : character;
}
