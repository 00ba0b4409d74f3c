// SPDX-License-Identifier: MPL-2.0
// Decides which of a task's lines go to a log sink next, and with which times. Pure.

import { type LogTime, logTimeAt } from '#supervisor';
import type { LogBytes } from './line-times.ts';
import type { ShippedLine } from './sink-formats.ts';

/** Maximum number of lines in one batch for a log sink. */
const maxShippedLines = 1_000;
/** Microseconds by which a stream's last time may be ahead of a line's. Beyond that, the clock was set back. */
const aheadUs = 60_000_000;

/** The next byte of a log stream to ship. */
export interface ShippingCursor {
  readonly index: number;
  readonly offset: number;
  /** The earliest time that the next line may have, in Unix microseconds. */
  readonly timeUs: number;
}

/** Unshipped output of one stream, from its cursor on. */
export interface UnshippedChunk extends LogBytes {
  readonly stream: string;
  readonly cursor: ShippingCursor;
  readonly times: readonly LogTime[];
  /** Whether text without any newline is a line too. */
  readonly takesPartial: boolean;
  /** Whether the stream has more output after these bytes. */
  readonly hasMore: boolean;
}

/** A line with the cursor of its stream after it. */
export type CursorLine = ShippedLine & { readonly after: ShippingCursor };

/** Merges the chunks of a task's streams by time. It stops where a stream's unread output could come next. */
export function nextShippedLines(chunks: readonly UnshippedChunk[]): CursorLine[] {
  const streams = chunks.map((chunk) => ({ lines: linesOf(chunk), hasMore: chunk.hasMore }));
  const horizonUs = Math.min(
    ...streams.map(({ lines, hasMore }) => (hasMore && lines.at(-1)?.timeUs) || Infinity),
  );
  const merged: CursorLine[] = [];
  const positions = streams.map(({ lines }) => ({ lines, at: 0 }));
  while (merged.length < maxShippedLines) {
    const timeOf = ({ lines, at }: (typeof positions)[number]): number => lines[at]?.timeUs ?? Infinity;
    const next = positions.reduce((a, b) => (a && timeOf(a) <= timeOf(b) ? a : b), positions[0]);
    const line = next?.lines[next.at++];
    if (!line || (line.timeUs > horizonUs && merged.length > 0)) break;
    merged.push(line);
  }
  return merged;
}

function linesOf({ stream, cursor, from, bytes, times, takesPartial }: UnshippedChunk): CursorLine[] {
  const lines: CursorLine[] = [];
  let earliestUs = cursor.timeUs;
  const add = (start: number, end: number, next: number): void => {
    const writtenUs = Math.max(1, logTimeAt(times, from + start) ?? 0);
    const timeUs = earliestUs > writtenUs + aheadUs ? writtenUs : Math.max(writtenUs, earliestUs);
    earliestUs = timeUs + 1;
    const text = bytes.toString('utf8', start, end).replace(/\r$/, '');
    lines.push({
      stream,
      timeUs,
      text,
      after: { index: cursor.index, offset: from + next, timeUs: earliestUs },
    });
  };
  for (
    let start = 0, end = bytes.indexOf(0x0a);
    end >= 0 && lines.length < maxShippedLines;
    end = bytes.indexOf(0x0a, start)
  ) {
    add(start, end, end + 1);
    start = end + 1;
  }
  if (lines.length === 0 && takesPartial && bytes.length > 0) add(0, bytes.length, bytes.length);
  return lines;
}
