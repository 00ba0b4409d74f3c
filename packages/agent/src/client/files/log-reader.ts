// SPDX-License-Identifier: MPL-2.0
// Reads a task's log across its rotated files, and follows it into new ones.

import { AppError, type Clock, SafeDir } from '#base';
import { type FileChunk, FileFollower } from './file-follower.ts';
import { findPosition, type LogFile, type LogPosition, logFilesOf } from './log-files.ts';

/** Which task log to read (stdout or stderr), where to start, and whether to follow it. */
export interface LogReaderOptions {
  /** The allocation's directory. */
  readonly root: string;
  readonly task: string;
  readonly type: 'stdout' | 'stderr';
  /** A number of bytes from the log's start or end, or an offset in the file with an index. */
  readonly origin: 'start' | 'end' | { readonly index: number };
  readonly offset: number;
  readonly follow: boolean;
  /** Whether the task will write no more, which ends following at the end of the last file. */
  readonly isOver?: () => boolean;
}

/** A chunk of a task's log, with its file and the offset after it. */
export interface LogChunk {
  readonly data: Buffer;
  /** Relative to the allocation's directory. */
  readonly file: string;
  readonly index: number;
  readonly offset: number;
}

const logDir = 'alloc/logs';

/**
 * Reads and follows a task's log across its rotated files. It yields undefined when there is nothing new, at most once
 * per poll, so that the caller can send a heartbeat.
 */
export async function* readLog(
  options: LogReaderOptions,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<LogChunk | undefined> {
  const dir = new SafeDir(options.root);
  let files = await listLogs(dir, options);
  let position = startOf(files, options);
  while (!position && options.follow && !options.isOver?.()) {
    yield undefined;
    await clock.sleep(200, signal);
    files = await listLogs(dir, options);
    position = startOf(files, options);
  }
  if (!position) return;
  let { offset } = position;
  // A task can create any number of log files, so they are listed again only after all known ones have been read.
  for (let unread = files.slice(files.indexOf(position.file)); unread.length > 0; ) {
    const newest = unread.at(-1)?.index ?? 0;
    for (const file of unread) {
      if (signal.aborted) return;
      yield* readOne({ dir, options, file, offset, isRotated: file.index < newest, clock, signal });
      offset = 0;
    }
    unread = (await listLogs(dir, options)).filter(({ index }) => index > newest);
  }
}

function startOf(files: readonly LogFile[], { origin, offset }: LogReaderOptions): LogPosition | undefined {
  if (typeof origin === 'string') return findPosition(files, origin, offset);
  const file = files.find(({ index }) => index >= origin.index);
  return file && { file, offset: file.index === origin.index ? offset : 0 };
}

interface OneFile {
  readonly dir: SafeDir;
  readonly options: LogReaderOptions;
  readonly file: LogFile;
  readonly offset: number;
  /** Whether a newer file is known to exist. */
  readonly isRotated: boolean;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Reads one log file to its end or, when following, until a newer file exists. */
async function* readOne(one: OneFile): AsyncGenerator<LogChunk | undefined> {
  const path = `${logDir}/${one.file.name}`;
  const handle = await one.dir.openRead(path).catch((error: unknown) => {
    // It was rotated away after the listing, so continue with the next.
    if (error instanceof AppError && error.code === 'not-found') return undefined;
    throw error;
  });
  if (!handle) return;
  const follower = new FileFollower(handle, one.offset, one.clock);
  try {
    let rotated = one.isRotated;
    while (!one.signal.aborted) {
      // Checked first, so that the read below sees everything that the task wrote.
      const over = one.options.isOver?.() === true;
      const chunk: FileChunk = await follower.next();
      if (chunk.kind === 'data')
        yield { data: chunk.data, file: path, index: one.file.index, offset: chunk.offset };
      else if (chunk.kind === 'truncated') continue;
      // Anything written between the previous read and the rotation has now been read.
      else if (rotated || chunk.kind === 'deleted' || !one.options.follow) return;
      else {
        const { task, type } = one.options;
        rotated = await one.dir.exists(`${logDir}/${task}.${type}.${one.file.index + 1}`);
        if (rotated) continue;
        if (over) return;
        yield undefined;
        await follower.wait(one.signal);
      }
    }
  } finally {
    await follower.close();
  }
}

async function listLogs(dir: SafeDir, options: LogReaderOptions): Promise<LogFile[]> {
  return logFilesOf(await dir.list(logDir), options.task, options.type);
}
