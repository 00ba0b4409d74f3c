// SPDX-License-Identifier: MPL-2.0
// Searches task logs by time and text. Files are read backward, so that a search ends once it has the newest matches.

import { createHash } from 'node:crypto';
import type { ClientLogs_Search, LogSearchLine, RequestOf } from '@serai/api';
import { formatLogCursor, type NewestLogLines, parseLogCursor } from '#model';
import { logTimeAt } from '#supervisor';
import { LineTimes, linesBackward } from './line-times.ts';
import { type AllocLogs, backwardChunkBytes, chunksBackward, type LogStream } from './stream-files.ts';

/** A time after all output, in Unix milliseconds. */
const lastCursorMs = 2 ** 42;

/** Milliseconds by which a file's modification time may precede the time of its last line: its clock is coarser. */
const fileTimeLagMs = 100;

/** Returns the last microsecond of a millisecond. */
const endOfMs = (ms: number): number => Math.ceil(ms) * 1_000 + 999;

/** A running search in the task logs of one node. */
export interface LogSearch {
  readonly query: RequestOf<typeof ClientLogs_Search>;
  readonly found: NewestLogLines;
}

/** The rest of a search in one stream, or in an allocation whose logs are not open yet. */
export interface LogScan {
  readonly allocId: string;
  /** A cursor. The lines that are still to be searched come before it. */
  readonly before: string;
  /** Does a short piece of the work, and returns what is left of it. */
  readonly step: () => Promise<readonly LogScan[]>;
}

/** Returns the search in the logs of an allocation. A running one has no `endedMs`. */
export function scanOfAlloc(
  search: LogSearch,
  { allocId, endedMs = lastCursorMs }: { readonly allocId: string; readonly endedMs?: number },
  open: () => Promise<AllocLogs | undefined>,
): LogScan {
  const { Group, Task, Stream } = search.query;
  const end = formatLogCursor({
    timeUs: endOfMs(endedMs + fileTimeLagMs),
    streamId: 'f'.repeat(13),
    fileIndex: 0,
    offset: 0,
  });
  const scanOf = (positions: AsyncGenerator<string>, before: string): LogScan => ({
    allocId,
    before,
    step: async () => {
      const { done, value } = await positions.next();
      return done ? [] : [scanOf(positions, value)];
    },
  });
  const step = async (): Promise<LogScan[]> => {
    const logs = endedMs + fileTimeLagMs < oldestWantedMs(search) ? undefined : await open();
    if (!logs || (Group !== '' && Group !== logs.group)) return [];
    return logs.streams
      .filter(({ task, type }) => ['', task].includes(Task) && ['', type].includes(Stream))
      .map((stream) => {
        const of = {
          Alloc: allocId,
          Group: logs.group,
          Task: stream.task,
          Stream: stream.type,
          Node: '',
          Error: '',
        };
        return scanOf(searchStream(search, { logs, stream, of }), end);
      });
  };
  return { allocId, before: end, step };
}

/**
 * Runs log scans, always the one with the newest lines, so that one cursor can tell how far all of them are.
 * @returns that cursor if time ran out
 */
export async function runLogScans(
  scans: readonly LogScan[],
  {
    hasTime,
    onError,
  }: { readonly hasTime: () => boolean; readonly onError: (allocId: string, error: unknown) => void },
): Promise<string | undefined> {
  const queue = scans.toSorted((a, b) => (a.before < b.before ? -1 : 1));
  for (let scan = queue.pop(); scan; scan = queue.pop()) {
    if (!hasTime()) return scan.before;
    try {
      for (const rest of await scan.step())
        queue.splice(queue.findLastIndex(({ before }) => before <= rest.before) + 1, 0, rest);
    } catch (error) {
      onError(scan.allocId, error);
    }
  }
  return undefined;
}

/** Whether a log search that stopped at a cursor got anywhere, so that repeating it from there helps. */
export const hasAdvanced = ({ query }: LogSearch, cursor: string): boolean =>
  query.Cursor === '' ? (parseLogCursor(cursor)?.timeUs ?? 0) < lastCursorMs * 1_000 : cursor < query.Cursor;

/** Returns the time in Unix milliseconds before which no line can be part of a log search's result anymore. */
function oldestWantedMs({ query, found }: LogSearch): number {
  const oldest = found.isTruncated ? found.lines[0] : undefined;
  return oldest ? Date.parse(oldest.Time) : query.SinceMs;
}

interface Source {
  readonly logs: AllocLogs;
  readonly stream: LogStream;
  readonly of: Omit<LogSearchLine, 'Time' | 'Text' | 'Cursor'>;
}

const colorSequence = new RegExp(`${'\u001b'}\\[[0-?]*[ -/]*[@-~]`, 'g');

/** Returns text as people read it: without colors, and in any case. */
const searchable = (text: string): string => text.replace(colorSequence, '').toLowerCase();

/** Adds a stream's matches to a search. Before each chunk, it yields the cursor of the chunk's end. */
async function* searchStream(search: LogSearch, { logs, stream, of }: Source): AsyncGenerator<string> {
  const { query, found } = search;
  const wanted = query.Text.toLowerCase();
  const streamId = createHash('sha256')
    .update(`${of.Alloc}/${of.Task}/${of.Stream}`)
    .digest('hex')
    .slice(0, 13);
  const before = parseLogCursor(query.Cursor);
  // The stream in which the previous page ended is read from that position.
  const resume = before?.streamId === streamId ? before : undefined;
  const untilUs = Math.min(query.UntilMs ? endOfMs(query.UntilMs) : Infinity, before?.timeUs ?? Infinity);
  // Never rises while reading backward, so sorting by time keeps a stream's lines in order.
  let timeUs = resume?.timeUs ?? Infinity;
  for (const file of stream.files.toReversed()) {
    if (resume && file.index > resume.fileIndex) continue;
    const lineTimes = new LineTimes(logs, stream, file);
    const tooNew = await lineTimes.offsetAfter(untilUs);
    if (tooNew <= file.start) continue;
    // One more chunk completes a line that began in time.
    const end = Math.min(
      file.end,
      tooNew + backwardChunkBytes,
      file.index === resume?.fileIndex ? resume.offset : Infinity,
    );
    for await (const chunk of chunksBackward(logs.directory, { ...file, end })) {
      const { from, bytes } = chunk;
      timeUs = Math.min(timeUs, await lineTimes.latestUsBefore(from + bytes.length));
      yield formatLogCursor({ timeUs, streamId, fileIndex: file.index, offset: from + bytes.length });
      const sinceUs = oldestWantedMs(search) * 1_000;
      if (timeUs < sinceUs) return;
      if (!searchable(bytes.toString()).includes(wanted)) continue;
      const times = await lineTimes.of(chunk);
      const lines: LogSearchLine[] = [];
      for (const { start, end } of linesBackward(bytes)) {
        timeUs = Math.min(timeUs, logTimeAt(times, from + start) ?? 0);
        if (timeUs < sinceUs || lines.length > query.Limit) break;
        const Text = bytes.toString('utf8', start, end).replace(/\r$/, '');
        if (timeUs > untilUs || !searchable(Text).includes(wanted)) continue;
        const Cursor = formatLogCursor({ timeUs, streamId, fileIndex: file.index, offset: from + start });
        if (!before || Cursor < query.Cursor)
          lines.push({ ...of, Time: new Date(timeUs / 1_000).toISOString(), Text, Cursor });
      }
      const oldest = lines.at(-1);
      if (!oldest) continue;
      found.add(lines.reverse());
      if (!found.lines.includes(oldest)) return;
    }
  }
}
