// SPDX-License-Identifier: MPL-2.0
// Lists and reads the log files of an allocation. Tasks can write to their directory, so no link is followed.

import type { Allocation } from '@serai/api';
import { AppError, SafeDir } from '#base';
import { logFilesOf } from '../files/log-files.ts';

/** Maximum number of rotated files of one log that are searched, retained and shipped. Older ones are skipped. */
const maxFilesPerLog = 200;

/** The parts of an allocation runner that log retention, search and shipping use. */
export interface LoggedAlloc {
  readonly id: string;
  readonly alloc: Allocation;
  readonly isOver: boolean;
  readonly dir: { readonly path: string };
  readonly tasks: ReadonlyMap<string, unknown>;
}

/** One rotated file of a task's log. It holds the bytes from offset `start` to `end` of what the task wrote to it. */
export interface StreamFile {
  readonly name: string;
  readonly index: number;
  readonly start: number;
  readonly end: number;
  readonly modifiedMs: number;
}

/** The stdout or stderr of a task, with its log files, oldest first. */
export interface LogStream {
  readonly task: string;
  readonly type: string;
  readonly files: readonly StreamFile[];
}

/** A directory of task log files. */
export interface LogDirectory {
  readonly root: string;
  readonly path: string;
}

/** Returns the log directory of an allocation that is still on this node. */
export const logDirectoryOf = ({ dir }: LoggedAlloc): LogDirectory => ({
  root: dir.path,
  path: 'alloc/logs',
});

/** Lists the log streams of an allocation's tasks that have files. */
export async function listLogStreams(runner: LoggedAlloc): Promise<LogStream[]> {
  const { root, path } = logDirectoryOf(runner);
  const entries = await new SafeDir(root).list(path).catch((error: unknown) => {
    if (AppError.from(error).code === 'not-found') return [];
    throw error;
  });
  const regular = entries.filter(({ kind }) => kind === 'file');
  const times = new Map(regular.map(({ name, modifiedMs }) => [name, Math.floor(modifiedMs)]));
  return [...runner.tasks.keys()].flatMap((task) =>
    (['stdout', 'stderr'] as const).flatMap((type) => {
      const files = logFilesOf(regular, task, type)
        .slice(-maxFilesPerLog)
        .map(({ name, index, sizeBytes: end }) => ({
          name,
          index,
          start: 0,
          end,
          modifiedMs: times.get(name) ?? 0,
        }));
      return files.length > 0 ? [{ task, type, files }] : [];
    }),
  );
}

/** Reads the bytes between two offsets of a task's log file. Returns none if the file was rotated away. */
export async function readLogRange(
  { root, path }: LogDirectory,
  file: StreamFile,
  [from, to]: readonly [number, number],
): Promise<Buffer> {
  try {
    await using handle = await new SafeDir(root).openRead(`${path}/${file.name}`);
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(to - from), 0, to - from, from - file.start);
    return buffer.subarray(0, bytesRead);
  } catch (error) {
    if (AppError.from(error).code === 'not-found') return Buffer.alloc(0);
    throw error;
  }
}
