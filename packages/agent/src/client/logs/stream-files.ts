// SPDX-License-Identifier: MPL-2.0
// Lists and reads the log files of an allocation. Tasks can write to their directory, so no link is followed.

import type { Allocation } from '@serai/api';
import { AppError, SafeDir } from '#base';
import { logTimesPath } from '#supervisor';
import { logFilesOf } from '../files/log-files.ts';

/** Maximum number of rotated files of one log that are searched, retained and shipped. Older ones are skipped. */
const maxFilesPerLog = 200;
/** Number of bytes that are read at a time from the end of a log. Longer lines are split. */
export const backwardChunkBytes = 64 * 1024;

/** The parts of an allocation runner that log retention, search and shipping use. */
export interface LoggedAlloc {
  readonly id: string;
  readonly alloc: Allocation;
  readonly isOver: boolean;
  readonly dir: { readonly path: string; taskPaths(task: string): { readonly stateDir: string } };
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

/** The logs of one allocation with all that reading them by time needs, whether it is on the node or was garbage collected. */
export interface AllocLogs {
  readonly directory: LogDirectory;
  readonly group: string;
  readonly createIndex: number;
  readonly createdMs: number;
  readonly timeIndex: string;
  readonly streams: readonly LogStream[];
  /** Returns the path of a log file's time records. */
  readonly timesPath: (stream: LogStream, file: StreamFile) => string;
}

const logDirectoryOf = ({ dir }: LoggedAlloc): LogDirectory => ({ root: dir.path, path: 'alloc/logs' });

/** Describes the logs of an allocation that is still on this node. */
export async function currentLogsOf(runner: LoggedAlloc, timeIndex: string): Promise<AllocLogs> {
  const { TaskGroup: group, CreateIndex: createIndex, CreateTime } = runner.alloc;
  return {
    directory: logDirectoryOf(runner),
    group,
    createIndex,
    createdMs: Math.floor(Number(CreateTime) / 1e6),
    timeIndex,
    streams: await listLogStreams(runner),
    timesPath: ({ task, type }, { index }) => logTimesPath(runner.dir.taskPaths(task).stateDir, type, index),
  };
}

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

/** Yields a log file from its end, in chunks that begin at the start of a line if they contain one. */
export async function* chunksBackward(
  directory: LogDirectory,
  file: StreamFile,
): AsyncGenerator<{ readonly from: number; readonly bytes: Buffer }> {
  for (let to = file.end; to > file.start; ) {
    const from = Math.max(file.start, to - backwardChunkBytes);
    const bytes = await readLogRange(directory, file, [from, to]);
    if (bytes.length === 0) return;
    const skipped = from === file.start ? 0 : bytes.subarray(0, -1).indexOf(0x0a) + 1;
    to = from + skipped;
    yield { from: to, bytes: bytes.subarray(skipped) };
  }
}
