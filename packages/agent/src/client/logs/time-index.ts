// SPDX-License-Identifier: MPL-2.0
// Nomad's log writers and older supervisors record no times. For their files, the client notes how long each was at
// which time, in one index file per allocation, with lines of `<Unix milliseconds> <size> <file name as JSON>`.

import { appendFile, mkdir, readFile, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { dayMs, writeFileAtomic } from '#base';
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
  await writeFileAtomic(path, thinned(await readTimeIndex(path), streams), { durable: false });
}

/** Keeps the newest quarter of an index, and spaces the older marks evenly in time, so that a quarter is free again. */
function thinned(index: string, streams: readonly LogStream[]): string {
  const recent = new Set(index.slice(-maxTimeIndexBytes / 4).split('\n'));
  const byFile = Map.groupBy(index.split('\n'), (line) => line.slice(line.indexOf('"')));
  const spaced = ({ name, modifiedMs }: StreamFile, isNewest: boolean, spacingMs: number): string[] => {
    const kept: string[] = [];
    // A line gets the time of the next mark. A file's end is one too, unless the file may still grow.
    let nextMs = isNewest ? Infinity : modifiedMs;
    for (const line of byFile.get(JSON.stringify(name))?.toReversed() ?? []) {
      const markMs = Number.parseFloat(line);
      if (!recent.has(line) && Math.abs(nextMs - markMs) <= spacingMs) continue;
      kept.push(`${line}\n`);
      nextMs = markMs;
    }
    return kept.reverse();
  };
  for (let spacingMs = 15_000; ; spacingMs *= 2) {
    const text = streams
      .flatMap(({ files }) => files.flatMap((file) => spaced(file, file === files.at(-1), spacingMs)))
      .join('');
    if (Buffer.byteLength(text) <= (maxTimeIndexBytes * 3) / 4 || spacingMs > 365 * dayMs) return text;
  }
}
