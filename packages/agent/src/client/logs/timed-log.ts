// SPDX-License-Identifier: MPL-2.0
// Selects the part of a task's log that a reader wants by bytes, lines and time, and adds the times to its chunks.

import { LogTimeReader, logTimeAt } from '#supervisor';
import { findPosition } from '../files/log-files.ts';
import type { LogChunk } from '../files/log-reader.ts';
import { LineTimes, linesBackward } from './line-times.ts';
import {
  type AllocLogs,
  backwardChunkBytes,
  chunksBackward,
  type LogStream,
  readLogRange,
  type StreamFile,
} from './stream-files.ts';

/** Maximum number of bytes that are skipped to begin a log at the start of a line. */
const maxAlignmentBytes = 64 * 1024;

/** Which end of a task's output a reader wants. All limits apply. */
export interface LogRange {
  readonly task: string;
  readonly type: string;
  /** Number of bytes of this stream. */
  readonly bytes: number;
  /** Number of lines of the task's stdout and stderr together, up to `untilUs`. */
  readonly lines: number;
  readonly sinceUs: number;
  readonly untilUs: number;
}

/** An offset in the log file with an index. */
interface Place {
  readonly index: number;
  readonly offset: number;
}

/** Where reading a log begins. `isCut` says that the limit of bytes has left out lines that the other limits select. */
export type LogStart = Place & { readonly isCut: boolean };

const isBefore = (a: Place, b: Place): boolean => (a.index - b.index || a.offset - b.offset) < 0;

/** Finds the first line of a task's stream that a range selects. `isCut`: the byte limit has left out selected lines. */
export async function findLogStart(logs: AllocLogs, range: LogRange, signal: AbortSignal): Promise<LogStart> {
  const streams = logs.streams.filter(({ task }) => task === range.task);
  const stream = streams.find(({ type }) => type === range.type);
  if (!stream) return { index: 0, offset: 0, isCut: false };
  const first = { index: stream.files[0]?.index ?? 0, offset: 0 };
  const since = range.sinceUs > 0 ? await startOfTime(logs, stream, range.sinceUs) : first;
  const selected =
    range.lines < Infinity
      ? await startOfTail(logs, { own: stream, streams, range, signal })
      : (since ?? (await startOfTail(logs, { own: stream, streams: [stream], range, signal })));
  const limit = await startOfBytes(logs, stream, range.bytes);
  return isBefore(selected, limit) ? { ...limit, isCut: true } : { ...selected, isCut: false };
}

/** Returns the first line from a time on, or undefined if it may be in output without recorded times. */
async function startOfTime(logs: AllocLogs, stream: LogStream, sinceUs: number): Promise<Place | undefined> {
  let start: Place | undefined;
  for (const file of stream.files.toReversed()) {
    const reader = new LogTimeReader(logs.timesPath(stream, file));
    const { index, record } = await reader.firstFailing(({ timeUs }) => timeUs < sinceUs);
    if (index > 0) return await lineStartFrom(logs, file, record?.offset ?? file.end);
    if (file.end > 0 && record?.offset !== 0) return undefined;
    start = { index: file.index, offset: 0 };
  }
  return start;
}

/** Returns the start of the first line of a file that begins at or after an offset. */
async function lineStartFrom({ directory }: AllocLogs, file: StreamFile, offset: number): Promise<Place> {
  const { index, end } = file;
  if (offset === 0 || offset >= end) return { index, offset };
  const to = Math.min(end - 1, offset + maxAlignmentBytes);
  const skipped = (await readLogRange(directory, file, [offset - 1, to])).indexOf(0x0a);
  return { index, offset: offset + Math.max(0, skipped) };
}

/** Returns the start of the first line within a stream's last bytes. */
async function startOfBytes(logs: AllocLogs, { files }: LogStream, bytes: number): Promise<Place> {
  const sized = files.map((file) => ({ ...file, sizeBytes: file.end }));
  const { file: { index } = { index: 0 }, offset = 0 } = findPosition(sized, 'end', bytes) ?? {};
  const file = files.find((each) => each.index === index);
  return file ? await lineStartFrom(logs, file, offset) : { index, offset };
}

interface Tail {
  readonly own: LogStream;
  /** The streams whose lines count. */
  readonly streams: readonly LogStream[];
  readonly range: LogRange;
  readonly signal: AbortSignal;
}

/** Returns where the stream `own` starts within the last `range.lines` lines of all `streams`, merged by time. */
async function startOfTail(logs: AllocLogs, { own, streams, range, signal }: Tail): Promise<Place> {
  const newest = own.files.at(-1);
  let start: Place = { index: newest?.index ?? 0, offset: newest?.end ?? 0 };
  const readers = streams.map((stream) => ({
    stream,
    chunks: timedLinesBackward(logs, stream, range.untilUs),
    lines: [] as TimedPlace[],
  }));
  for (let left = range.lines; left > 0; ) {
    let next: (typeof readers)[number] | undefined;
    for (const reader of readers) {
      if (reader.lines.length === 0) {
        signal.throwIfAborted();
        reader.lines = (await reader.chunks.next()).value ?? [];
      }
      if ((reader.lines.at(-1)?.timeUs ?? -1) >= (next?.lines.at(-1)?.timeUs ?? 0)) next = reader;
    }
    const line = next?.lines.pop();
    if (!line || line.timeUs < range.sinceUs) break;
    if (next?.stream === own) start = line;
    if (line.timeUs <= range.untilUs) left -= 1;
  }
  return { index: start.index, offset: start.offset };
}

type TimedPlace = Place & { readonly timeUs: number };

/** Yields the starts and times of a stream's lines in chunks. The newest chunk is first, with its newest line last. */
async function* timedLinesBackward(
  logs: AllocLogs,
  stream: LogStream,
  untilUs: number,
): AsyncGenerator<TimedPlace[], undefined> {
  for (const file of stream.files.toReversed()) {
    const lineTimes = new LineTimes(logs, stream, file);
    // One more chunk has the first line that is too new.
    const end = Math.min(file.end, (await lineTimes.offsetAfter(untilUs)) + backwardChunkBytes);
    for await (const chunk of chunksBackward(logs.directory, { ...file, end })) {
      const times = await lineTimes.of(chunk);
      const offsets = [...linesBackward(chunk.bytes)].map(({ start }) => chunk.from + start).reverse();
      yield offsets.map((offset) => ({ index: file.index, offset, timeUs: logTimeAt(times, offset) ?? 0 }));
    }
  }
}

/** Finds the times in the chunks of one stream that is read forward, also into output that is newer than `logs`. */
export class ChunkTimes {
  readonly #logs: AllocLogs;
  readonly #stream: LogStream;
  #current: { readonly index: number; readonly times: LineTimes } | undefined;

  constructor(logs: AllocLogs, { task, type }: Pick<LogRange, 'task' | 'type'>) {
    this.#logs = logs;
    const stream = logs.streams.find((each) => each.task === task && each.type === type);
    this.#stream = stream ?? { task, type, files: [] };
  }

  /** Returns pairs of an offset in the chunk and Unix microseconds, as one list. */
  async of({ data, index, offset: end }: LogChunk, nowMs: number): Promise<number[]> {
    if (this.#current?.index !== index) {
      const listed = this.#stream.files.find((file) => file.index === index);
      const file = listed ?? { name: '', index, start: 0, end: 0, modifiedMs: nowMs };
      this.#current = { index, times: new LineTimes(this.#logs, this.#stream, file) };
    }
    const from = end - data.length;
    const times = await this.#current.times.of({ from, bytes: data }, nowMs);
    return times.flatMap(({ offset, timeUs }) => [Math.max(0, offset - from), timeUs]);
  }
}
