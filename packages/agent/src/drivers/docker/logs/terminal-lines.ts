// SPDX-License-Identifier: MPL-2.0
// Parses the output of a container with a terminal, which has no frames: each line starts with a timestamp, and so does
// each part of a long line that the daemon split.

import type { OutputFrame } from '../engine/frames.ts';
import { splitTimestamp } from './log-time.ts';

const newline = 0x0a;
/** The size in bytes at which the daemon splits long lines. */
const cutBytes = 16 * 1024;
/** Maximum length of a timestamp. */
const timeBytes = 40;

/** Splits the output of a container with a terminal into timestamped frames. */
export class TerminalLines {
  #rest: Buffer = Buffer.alloc(0);

  push(chunk: Buffer): OutputFrame[] {
    let rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    const frames: OutputFrame[] = [];
    for (let length = pieceLength(rest); length > 0; length = pieceLength(rest)) {
      frames.push({ kind: 'stdout', data: rest.subarray(0, length) });
      rest = rest.subarray(length);
    }
    this.#rest = rest;
    return frames;
  }

  /** Returns the incomplete last line. */
  end(): OutputFrame[] {
    const rest = this.#rest;
    this.#rest = Buffer.alloc(0);
    return rest.length > 0 ? [{ kind: 'stdout', data: rest }] : [];
  }
}

/** Returns the length of the first frame, or 0 if it is incomplete. */
function pieceLength(data: Buffer): number {
  const end = data.indexOf(newline) + 1;
  const cut = data.indexOf(' ') + 1 + cutBytes;
  const isCut =
    cut < (end > 0 ? end : data.length - timeBytes) && splitTimestamp(data.subarray(cut)) !== undefined;
  return isCut ? cut : end;
}
