// SPDX-License-Identifier: MPL-2.0
// Implements `tail -n` for log and file streams that start at a byte offset from the end.

/** How much of the end of a log or file the CLI shows when tailing it, in bytes and lines. */
export interface TailWindow {
  /** Offset from the end at which the stream starts. */
  readonly bytes: number;
  /** Number of existing lines to show. Undefined shows everything in the window. */
  readonly lines: number | undefined;
  /** Number of bytes known to exist when a followed stream starts. */
  readonly there?: number;
}

const newline = 10;

/**
 * Trims the existing content of a stream to its last lines. A finite stream is read completely first. A followed
 * stream is trimmed once its initial content has arrived, and then passed through.
 */
export async function* lastLines(
  pieces: AsyncIterable<Uint8Array>,
  window: TailWindow | undefined,
  follow: boolean,
): AsyncGenerator<Uint8Array> {
  if (window?.lines === undefined) {
    yield* pieces;
    return;
  }
  if (!follow) {
    const all: Uint8Array[] = [];
    for await (const piece of pieces) all.push(piece);
    yield cutToLines(Buffer.concat(all), window.lines);
    return;
  }
  const start: Uint8Array[] = [];
  let left = window.there ?? 1;
  for await (const piece of pieces) {
    if (left <= 0) {
      yield piece;
      continue;
    }
    start.push(piece);
    left -= piece.length;
    if (left <= 0) yield cutToLines(Buffer.concat(start), window.lines);
  }
}

/**
 * Maximum number of bytes at the end of a file that are searched for the lines to tail. Earlier lines are not shown.
 */
const maxTailBytes = 64 * 1024 * 1024;

/**
 * Reads more and more of the end of a log or file until it has the number of lines to tail. Returns the final window
 * and its content.
 */
export async function widenTailWindow(
  window: TailWindow & { readonly lines: number },
  read: (bytes: number) => Promise<AsyncIterable<Uint8Array>>,
): Promise<{ readonly window: TailWindow; readonly text: Uint8Array }> {
  for (let { bytes } = window; ; bytes = Math.min(bytes * 8, maxTailBytes)) {
    const all: Uint8Array[] = [];
    for await (const piece of await read(bytes)) all.push(piece);
    const text = Buffer.concat(all);
    const found = cutToLines(text, window.lines).length < text.length;
    if (found || text.length < bytes || bytes >= maxTailBytes)
      return { window: { ...window, bytes, there: text.length }, text };
  }
}

/** Returns the last `lines` lines of a buffer. An unterminated last line counts. */
export function cutToLines(text: Uint8Array, lines: number): Uint8Array {
  if (lines <= 0) return new Uint8Array(0);
  let left = lines;
  const end = text.at(-1) === newline ? text.length - 1 : text.length;
  for (let i = end - 1; i >= 0; i--) {
    if (text[i] !== newline) continue;
    left -= 1;
    if (left === 0) return text.subarray(i + 1);
  }
  return text;
}
