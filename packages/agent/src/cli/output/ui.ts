// SPDX-License-Identifier: MPL-2.0
// Terminal output: results on stdout, errors on stderr, and color only on a terminal.

import type { Ui } from '../terminal.ts';
import { visibleLength } from './width.ts';

interface OutStream {
  write(chunk: string | Uint8Array, done?: (error?: Error | null) => void): boolean;
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
}

/** Prints a CLI command's results and errors to the process's stdout and stderr, in color only on a terminal. */
export class TerminalUi implements Ui {
  readonly #out: OutStream;
  readonly #err: OutStream;
  readonly color: boolean;
  readonly interactive: boolean;

  constructor(
    streams: { out: OutStream; err: OutStream },
    options: { noColor: boolean; forceColor: boolean },
  ) {
    this.#out = streams.out;
    this.#err = streams.err;
    this.interactive = streams.out.isTTY === true;
    this.color = options.forceColor || (this.interactive && !options.noColor);
  }

  get width(): number {
    // A terminal of unknown size reports 0.
    return this.#out.columns || 80;
  }
  get height(): number {
    return this.#out.rows || 24;
  }
  output(text: string): void {
    this.#out.write(`${text}\n`);
  }
  error(text: string): void {
    this.#err.write(`${this.color ? `\u001b[31m${text}\u001b[0m` : text}\n`);
  }
  warn(text: string): void {
    this.#err.write(`${this.color ? `\u001b[33m${text}\u001b[0m` : text}\n`);
  }
  write(chunk: string | Uint8Array): Promise<void> {
    return writeAll(this.#out, chunk);
  }
  writeError(chunk: string | Uint8Array): Promise<void> {
    return writeAll(this.#err, chunk);
  }
}

/** Resolves once a chunk is written, or discarded because the pipe has no reader. */
function writeAll(stream: OutStream, chunk: string | Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    stream.write(chunk, (error) =>
      error && (error as NodeJS.ErrnoException).code !== 'EPIPE' ? reject(error) : resolve(),
    );
  });
}

/** An ANSI color or text style. */
export type Color = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'blue' | 'cyan';
const codes: Readonly<Record<Color, string>> = {
  bold: '1',
  dim: '2',
  red: '31',
  green: '32',
  yellow: '33',
  blue: '34',
  cyan: '36',
};

/** Wraps text in an ANSI color or style if color is enabled. */
export function paint(ui: Pick<Ui, 'color'>, color: Color, text: string): string {
  return ui.color ? `\u001b[${codes[color]}m${text}\u001b[0m` : text;
}

/** Shown for an empty cell. */
const none = '<none>';

/** Formats rows as a table in Nomad's style: aligned columns, two spaces apart, without trailing spaces. */
export function formatList(rows: readonly (readonly string[])[]): string {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [i, cell] of row.entries())
      widths[i] = Math.max(widths[i] ?? 0, visibleLength(cell === '' ? none : cell));
  }
  return rows
    .map((row) =>
      row
        .map((cell, i) => {
          const content = cell === '' ? none : cell;
          return i === row.length - 1
            ? content
            : content + ' '.repeat((widths[i] ?? 0) - visibleLength(content) + 2);
        })
        .join('')
        .trimEnd(),
    )
    .join('\n');
}

/** Formats pairs as `Key = value` lines with aligned equal signs. */
export function formatKeyValue(pairs: readonly (readonly [string, string])[]): string {
  const width = Math.max(0, ...pairs.map(([key]) => visibleLength(key)));
  return pairs
    .map(([key, value]) => `${key}${' '.repeat(width - visibleLength(key))} = ${value === '' ? none : value}`)
    .join('\n');
}

/** Formats a section heading in bold. */
export function heading(ui: Pick<Ui, 'color'>, text: string): string {
  return paint(ui, 'bold', text);
}
