// SPDX-License-Identifier: MPL-2.0
// Tells when the lines of a log file were written. Its writer records that. Output from a writer that doesn't, such as
// Nomad's or an older supervisor's, gets an estimate from the time index and from the timestamps in its lines.

import { timestampInLogLine } from '#base';
import { type LogTime, LogTimeReader } from '#supervisor';
import type { AllocLogs, LogStream, StreamFile } from './stream-files.ts';
import { type LogTimeMark, timeMarksOf } from './time-index.ts';

/** Milliseconds by which a line's own timestamp may precede its writing, since many are rounded down to seconds. */
const roundingMs = 1_000;
const newline = 0x0a;

/** A range of a log file that starts at the offset `from`. */
export interface LogBytes {
  readonly from: number;
  readonly bytes: Buffer;
}

/** Yields the lines of a chunk of a log, the last one first. `end` is before the newline. */
export function* linesBackward(bytes: Buffer): Generator<{ readonly start: number; readonly end: number }> {
  for (let end = bytes.length - (bytes.at(-1) === newline ? 1 : 0); end >= 0; ) {
    const start = end === 0 ? 0 : bytes.lastIndexOf(newline, end - 1) + 1;
    yield { start, end };
    end = start - 1;
  }
}

/** The times of the lines in one log file. */
export class LineTimes {
  readonly #records: LogTimeReader;
  readonly #marks: readonly LogTimeMark[];
  /** No line of the file is older, in Unix milliseconds. */
  readonly #openedMs: number;

  constructor(logs: AllocLogs, stream: LogStream, file: StreamFile) {
    this.#records = new LogTimeReader(logs.timesPath(stream, file));
    this.#marks = timeMarksOf(logs.timeIndex, file);
    const previous = stream.files.findLast(({ index }) => index < file.index);
    this.#openedMs = previous?.modifiedMs ?? Math.min(logs.createdMs, file.modifiedMs);
  }

  /**
   * Returns the times in a chunk, in the order of their offsets in the file. One applies to its first byte. `nowMs` is
   * the estimate for output that is newer than the file's listing.
   */
  async of({ from, bytes }: LogBytes, nowMs = 0): Promise<LogTime[]> {
    const to = from + bytes.length;
    const recorded = await this.#records.between(from, to);
    const { offset = to, timeUs = Infinity } = recorded[0] ?? {};
    if (offset <= from) return recorded;
    const estimated = this.#estimate(
      { from, bytes: bytes.subarray(0, offset - from) },
      timeUs / 1_000,
      nowMs,
    );
    return offset < to ? [...estimated, ...recorded] : estimated;
  }

  /** Returns a time in Unix microseconds that no line before an offset is later than. */
  async latestUsBefore(offset: number): Promise<number> {
    const [record] = await this.#records.between(offset - 1, offset);
    if (record && record.offset < offset) return record.timeUs;
    const mark = this.#marks.find(({ end }) => end >= offset) ?? this.#marks.at(-1);
    return Math.min(record?.timeUs ?? Infinity, (mark?.modifiedMs ?? 0) * 1_000);
  }

  /** Returns an offset from which all lines are later than a time, or infinity. */
  async offsetAfter(untilUs: number): Promise<number> {
    if (untilUs === Infinity) return Infinity;
    const { index, record } = await this.#records.firstFailing(({ timeUs }) => timeUs <= untilUs);
    if (index > 0) return record?.offset ?? Infinity;
    const isLater = (ms: number): boolean => (ms - roundingMs) * 1_000 > untilUs;
    // The allocation's creation time is a server's, so this node's first mark can precede it.
    if (isLater(Math.min(this.#openedMs, this.#marks[0]?.modifiedMs ?? Infinity))) return 0;
    const mark = this.#marks.find(({ modifiedMs }) => isLater(modifiedMs));
    return Math.min(record?.offset ?? Infinity, mark?.end ?? Infinity);
  }

  #estimate({ from, bytes }: LogBytes, latestMs: number, nowMs: number): LogTime[] {
    const to = from + bytes.length;
    const hasGrown = nowMs > 0 && to > (this.#marks.at(-1)?.end ?? 0);
    const marks = hasGrown ? [...this.#marks, { end: to, modifiedMs: nowMs }] : this.#marks;
    const times: LogTime[] = [];
    let at = marks.length - 1;
    let timeMs = latestMs;
    for (const { start, end } of linesBackward(bytes)) {
      while ((marks[at - 1]?.end ?? -1) > from + start) at -= 1;
      // The line's own timestamp counts only if it fits the time in which the line was written.
      const ownMs = timestampInLogLine(bytes.toString('utf8', start, end)) ?? -Infinity;
      const earliestMs = marks[at - 1]?.modifiedMs ?? this.#openedMs;
      // It is raised to the previous mark, so that new output never changes the times of lines before that mark.
      const fittedMs = ownMs >= earliestMs - roundingMs ? Math.max(ownMs, earliestMs) : Infinity;
      timeMs = Math.floor(Math.min(timeMs, marks[at]?.modifiedMs ?? 0, fittedMs));
      if (times.at(-1)?.timeUs === timeMs * 1_000) times.pop();
      times.push({ offset: from + start, timeUs: timeMs * 1_000 });
    }
    return times.reverse();
  }
}
