// SPDX-License-Identifier: MPL-2.0
// The last lines of a stream that started some bytes before the end.

export interface Window {
  /** where the stream starts, counted from the end */
  readonly bytes: number;
  /** lines to show of what was there at the start; undefined: all of it */
  readonly lines: number | undefined;
  /** bytes that are certain to be there at the start of a stream that is followed */
  readonly there?: number;
}

const newline = 10;

/**
 * Everything, or only the last lines of what was there at the start. A stream that ends is read whole and cut. One that
 * is followed is cut once all that was there at the start has come.
 */
export async function* lastLines(
  pieces: AsyncIterable<Uint8Array>,
  window: Window | undefined,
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

/** Reads from further back until all lines are in it: lines may be long. Gives the window and what was in it. */
export async function reachLines(
  window: Window & { readonly lines: number },
  read: (bytes: number) => Promise<AsyncIterable<Uint8Array>>,
): Promise<{ readonly window: Window; readonly text: Uint8Array }> {
  for (let { bytes } = window; ; bytes = Math.min(bytes * 8, maxTailBytes)) {
    const all: Uint8Array[] = [];
    for await (const piece of await read(bytes)) all.push(piece);
    const text = Buffer.concat(all);
    const found = cutToLines(text, window.lines).length < text.length;
    if (found || text.length < bytes || bytes >= maxTailBytes)
      return { window: { ...window, bytes, there: text.length }, text };
  }
}

/** The end of the text with at most this many lines; an unfinished last line counts. */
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
