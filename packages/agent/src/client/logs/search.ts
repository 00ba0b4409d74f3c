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
const newline = 0x0a;

/** A running search in the task logs of one node. */
export interface LogSearch {
  readonly query: RequestOf<typeof ClientLogs_Search>;
  readonly found: NewestLogLines;
  /** Throws once the search has used up its time. */
  readonly checkDeadline: () => void;
}

/** Adds the matching lines of one allocation's logs to a search. */
export async function searchAllocLogs(search: LogSearch, Alloc: string, logs: AllocLogs): Promise<void> {
  const { Group, Task, Stream } = search.query;
  if (Group !== '' && Group !== logs.group) return;
  for (const stream of logs.streams) {
    if ((Task !== '' && Task !== stream.task) || (Stream !== '' && Stream !== stream.type)) continue;
    const of = { Alloc, Group: logs.group, Task: stream.task, Stream: stream.type, Node: '', Error: '' };
    await searchStream(search, { logs, stream, of });
  }
}

/** Returns the time in Unix milliseconds before which no line can be part of a log search's result anymore. */
export function oldestWantedMs({ query, found }: LogSearch): number {
  const oldest = found.isTruncated ? found.lines[0] : undefined;
  return oldest ? Date.parse(oldest.Time) : query.SinceMs;
}

interface Source {
  readonly logs: AllocLogs;
  readonly stream: LogStream;
  readonly of: Omit<LogSearchLine, 'Time' | 'Text' | 'Cursor'>;
}

async function searchStream(search: LogSearch, { logs, stream, of }: Source): Promise<void> {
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
    const end = file.index === resume?.fileIndex ? Math.min(file.end, resume.offset) : file.end;
    const openedMs = stream.files[at - 1]?.modifiedMs ?? Math.min(logs.createdMs, file.modifiedMs);
    if (at > 0 && openedMs - roundingMs > untilMs) continue;
    const marks = timeMarksOf(logs.timeIndex, file);
    for await (const { from, bytes } of chunksBackward(logs.directory, { ...file, end })) {
      search.checkDeadline();
      const sinceMs = oldestWantedMs(search);
      while ((marks.at(-2)?.end ?? -1) >= from + bytes.length) marks.pop();
      if (Math.min(timeMs, marks.at(-1)?.modifiedMs ?? 0) < sinceMs) return;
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
