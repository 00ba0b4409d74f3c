// SPDX-License-Identifier: MPL-2.0
// Log files hold only what tasks wrote. To search them by time, the client notes how long each growing file was at
// which time, in one index file per allocation, with lines of `<Unix milliseconds> <size> <file name as JSON>`.

import { appendFile, mkdir, readFile, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { writeFileAtomic } from '#base';
import type { LogStream, StreamFile } from './stream-files.ts';

/** Size in bytes above which an allocation's log time index is thinned, which makes older times less precise. */
const maxTimeIndexBytes = 256 * 1024;

/** States that the bytes of a log file before offset `end` were written by `modifiedMs`. */
export type LogTimeMark = Pick<StreamFile, 'end' | 'modifiedMs'>;

/** Reads an allocation's log time index. It is empty if none was written. */
export async function readTimeIndex(path: string): Promise<string> {
  return await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return '';
    throw error;
  });
}

/** Returns the time marks of one log file in the order of their offsets. The last one is the file's end. */
export function timeMarksOf(index: string, file: StreamFile): LogTimeMark[] {
  const suffix = ` ${JSON.stringify(file.name)}`;
  const marks = index
    .split('\n')
    .filter((line) => line.endsWith(suffix))
    .map((line) => line.split(' ', 2).map(Number))
    .map(([modifiedMs = 0, end = 0]) => ({ modifiedMs, end }))
    .filter(({ end, modifiedMs }) => end < file.end && modifiedMs <= file.modifiedMs)
    .sort((a, b) => a.end - b.end);
  return [...marks, file];
}

const formatMark = ({ modifiedMs, end, name }: StreamFile): string =>
  `${modifiedMs} ${end} ${JSON.stringify(name)}\n`;

/** Returns the log streams whose current end is not in an allocation's log time index. */
export function unindexedLogStreams(index: string, streams: readonly LogStream[]): LogStream[] {
  return streams.filter(({ files }) => files.slice(-1).some((file) => !index.includes(formatMark(file))));
}

/** Adds the log files that grew since a time to an allocation's log time index. */
export async function extendTimeIndex(
  path: string,
  streams: readonly LogStream[],
  sinceMs: number,
): Promise<void> {
  const added = streams
    .flatMap(({ files }) => files.slice(-1))
    .filter(({ end, modifiedMs }) => end > 0 && modifiedMs >= sinceMs)
    .map(formatMark);
  if (added.length === 0) return;
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await appendFile(path, added.join(''), { mode: 0o600 });
  if ((await stat(path)).size <= maxTimeIndexBytes) return;
  const lines = (await readTimeIndex(path)).split('\n');
  const byFile = Map.groupBy(lines, (line) => line.slice(line.indexOf('"')));
  const kept = streams
    .flatMap(({ files }) => files.map(({ name }) => byFile.get(JSON.stringify(name)) ?? []))
    .flatMap((marks) => marks.filter((_, at) => at % 2 === 1 || at > marks.length / 2));
  await writeFileAtomic(path, kept.map((line) => `${line}\n`).join(''), { durable: false });
}
