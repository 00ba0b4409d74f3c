// SPDX-License-Identifier: MPL-2.0
// Gathers a container's output frames into one write for each stream, with their times. Pure.

import type { LogTime } from '#supervisor';
import type { OutputFrame } from '../engine/frames.ts';

/** Length of a frame's timestamp up to its milliseconds. */
const millisecondDigits = 14;

/** The output of both streams of a container that is written next. */
export class OutputBatch {
  readonly #streams = {
    stdout: { parts: [] as Buffer[], bytes: 0, times: [] as LogTime[] },
    stderr: { parts: [] as Buffer[], bytes: 0, times: [] as LogTime[] },
  };
  #lastKind = '';
  #lastMillisecond = '';

  /** Adds a frame with its `seconds.nanoseconds`. Consecutive frames of one stream and millisecond share a time. */
  add(kind: OutputFrame['kind'], time: string, text: Buffer): void {
    const stream = this.#streams[kind];
    if (kind !== this.#lastKind || !time.startsWith(this.#lastMillisecond)) {
      stream.times.push({ offset: stream.bytes, timeUs: Number(time.slice(0, -3).replace('.', '')) });
      this.#lastKind = kind;
      this.#lastMillisecond = time.slice(0, millisecondDigits);
    }
    stream.parts.push(text);
    stream.bytes += text.length;
  }

  of(kind: OutputFrame['kind']): { readonly data: Buffer; readonly times: readonly LogTime[] } {
    const { parts, bytes, times } = this.#streams[kind];
    return { data: Buffer.concat(parts, bytes), times };
  }
}
