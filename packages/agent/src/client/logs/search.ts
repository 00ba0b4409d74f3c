// SPDX-License-Identifier: MPL-2.0
// Searches task logs by time and text. Files are read backward, so that a search ends once it has the newest matches.

import { createHash } from 'node:crypto';
import type { ClientLogs_Search, LogSearchLine, RequestOf } from '@serai/api';
import { timestampInLogLine } from '#base';
import { formatLogCursor, type NewestLogLines, parseLogCursor } from '#model';
import type { AllocLogs } from './archive.ts';
import { type LogDirectory, type LogStream, readLogRange, type StreamFile } from './stream-files.ts';
import { timeMarksOf } from './time-index.ts';

/** Number of bytes that a log search reads at a time. Longer lines are split. */
const chunkBytes = 64 * 1024;
/** Milliseconds by which a line's own timestamp may precede its writing, since many are rounded down to seconds. */
const roundingMs = 1_000;
/** The latest time that a cursor can hold, in Unix milliseconds. */
const lastCursorMs = 2 ** 48 - 1;
const newline = 0x0a;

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
    timeMs: Math.ceil(endedMs),
    streamId: 'f'.repeat(16),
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
    const logs = endedMs < oldestWantedMs(search) ? undefined : await open();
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
  query.Cursor === '' ? parseLogCursor(cursor)?.timeMs !== lastCursorMs : cursor < query.Cursor;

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

/** Adds a stream's matches to a search. Before each chunk, it yields the cursor of the chunk's end. */
async function* searchStream(search: LogSearch, { logs, stream, of }: Source): AsyncGenerator<string> {
  const { query, found } = search;
  const wanted = query.Text.toLowerCase();
  const streamId = createHash('sha256')
    .update(`${of.Alloc}/${of.Task}/${of.Stream}`)
    .digest('hex')
    .slice(0, 16);
  const before = parseLogCursor(query.Cursor);
  // The stream in which the previous page ended is read from that position.
  const resume = before?.streamId === streamId ? before : undefined;
  const untilMs = Math.min(query.UntilMs || Infinity, before?.timeMs ?? Infinity);
  // Never rises while reading backward, so sorting by time keeps a stream's lines in order.
  let timeMs = resume?.timeMs ?? Infinity;
  for (const [at, file] of [...stream.files.entries()].reverse()) {
    if (resume && file.index > resume.fileIndex) continue;
    let end = file.index === resume?.fileIndex ? Math.min(file.end, resume.offset) : file.end;
    const openedMs = stream.files[at - 1]?.modifiedMs ?? Math.min(logs.createdMs, file.modifiedMs);
    const marks = timeMarksOf(logs.timeIndex, file);
    // The allocation's creation time is a server's, so this node's first mark can precede it.
    if (Math.min(openedMs, marks[0]?.modifiedMs ?? Infinity) - roundingMs > untilMs) continue;
    // What was written after a mark is not older than the mark. One more chunk completes a line that spans it.
    const tooNew = marks.find(({ modifiedMs }) => modifiedMs - roundingMs > untilMs);
    if (tooNew) end = Math.min(end, tooNew.end + chunkBytes);
    for await (const { from, bytes } of chunksBackward(logs.directory, { ...file, end })) {
      while ((marks.at(-2)?.end ?? -1) >= from + bytes.length) marks.pop();
      timeMs = Math.floor(Math.min(timeMs, marks.at(-1)?.modifiedMs ?? 0));
      yield formatLogCursor({ timeMs, streamId, fileIndex: file.index, offset: from + bytes.length });
      const sinceMs = oldestWantedMs(search);
      if (timeMs < sinceMs) return;
      if (!bytes.toString().toLowerCase().includes(wanted)) continue;
      const lines: LogSearchLine[] = [];
      for (const { start, Text } of linesBackward(bytes)) {
        while ((marks.at(-2)?.end ?? -1) > from + start) marks.pop();
        // The line's own timestamp counts only if it fits the time in which the line was written.
        const ownMs = timestampInLogLine(Text) ?? 0;
        const earliestMs = marks.at(-2)?.modifiedMs ?? openedMs;
        // It is raised to the previous mark, so that new output never changes the times of lines before that mark.
        const fittedMs = ownMs >= earliestMs - roundingMs ? Math.max(ownMs, earliestMs) : Infinity;
        timeMs = Math.floor(Math.min(timeMs, marks.at(-1)?.modifiedMs ?? 0, fittedMs));
        if (timeMs < sinceMs || lines.length > query.Limit) break;
        if (timeMs > untilMs || !Text.toLowerCase().includes(wanted)) continue;
        const Cursor = formatLogCursor({ timeMs, streamId, fileIndex: file.index, offset: from + start });
        if (!before || Cursor < query.Cursor)
          lines.push({ ...of, Time: new Date(timeMs).toISOString(), Text, Cursor });
      }
      const oldest = lines.at(-1);
      if (!oldest) continue;
      found.add(lines.reverse());
      if (!found.lines.includes(oldest)) return;
    }
  }
}

/** Yields a file from its end, in chunks that begin at the start of a line if they contain one. */
async function* chunksBackward(
  directory: LogDirectory,
  file: StreamFile,
): AsyncGenerator<{ readonly from: number; readonly bytes: Buffer }> {
  for (let to = file.end; to > file.start; ) {
    const from = Math.max(file.start, to - chunkBytes);
    const bytes = await readLogRange(directory, file, [from, to]);
    if (bytes.length === 0) return;
    const skipped = from === file.start ? 0 : bytes.subarray(0, -1).indexOf(newline) + 1;
    to = from + skipped;
    yield { from: to, bytes: bytes.subarray(skipped) };
  }
}

function* linesBackward(bytes: Buffer): Generator<{ readonly start: number; readonly Text: string }> {
  for (let end = bytes.length - (bytes.at(-1) === newline ? 1 : 0); end >= 0; ) {
    const start = end === 0 ? 0 : bytes.lastIndexOf(newline, end - 1) + 1;
    yield { start, Text: bytes.toString('utf8', start, end).replace(/\r$/, '') };
    end = start - 1;
  }
}
