// SPDX-License-Identifier: MPL-2.0
// Docker's stream formats. In multiplexed output, each frame has an 8-byte header whose first byte is the stream (1
// stdout, 2 stderr) and whose last four are the length. JSON streams have one value per line.

import { AppError } from '#base';

const headBytes = 8;
const stderrMark = 2;
/**
 * Maximum size in bytes of a frame in a Docker output stream. Larger ones are an error. The daemon splits log lines at
 * 16 KiB, but a process's own writes may be longer.
 */
const maxFrameBytes = 16 * 1024 * 1024;

/** A chunk of a container's standard output or standard error. */
export interface OutputFrame {
  readonly kind: 'stdout' | 'stderr';
  readonly data: Buffer;
}

/** Reassembles Docker's multiplexed output frames from arbitrary chunks, buffering incomplete ones. */
export class FrameReader {
  #rest: Buffer = Buffer.alloc(0);

  push(chunk: Buffer): OutputFrame[] {
    let at = 0;
    const all = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    const frames: OutputFrame[] = [];
    while (all.length - at >= headBytes) {
      const length = all.readUInt32BE(at + 4);
      if (length > maxFrameBytes || (all[at] ?? 0) > stderrMark)
        throw new AppError('internal', 'Docker sent an invalid output frame');
      const end = at + headBytes + length;
      if (end > all.length) break;
      frames.push({
        kind: all[at] === stderrMark ? 'stderr' : 'stdout',
        data: all.subarray(at + headBytes, end),
      });
      at = end;
    }
    this.#rest = all.subarray(at);
    return frames;
  }

  /** Discards an incomplete last frame. */
  end(): OutputFrame[] {
    return [];
  }
}

/** Maximum size in bytes of one value in a JSON stream from Docker. Larger ones are an error. */
const maxLineBytes = 1024 * 1024;

/** Parses a stream of newline-delimited JSON values. */
export async function* jsonLines(chunks: AsyncIterable<Buffer>): AsyncGenerator<unknown> {
  let rest = '';
  const decoder = new TextDecoder();
  for await (const chunk of chunks) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > maxLineBytes) throw new AppError('limit', 'Docker sent a line that is too long');
    for (const line of lines) if (line.trim() !== '') yield JSON.parse(line);
  }
  if (rest.trim() !== '') yield JSON.parse(rest);
}
