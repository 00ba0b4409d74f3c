// SPDX-License-Identifier: MPL-2.0
// Reads a task's log across its rotated files, and follows it into new ones.

import { AppError, type Clock, SafeDir } from '#base';
import { type FileChunk, FileFollower } from './file-follower.ts';
import { findPosition, type LogFile, logFilesOf } from './log-files.ts';

/** Which task log to read (stdout or stderr), where to start, and whether to follow it. */
export interface LogReaderOptions {
  /** The allocation's directory. */
  readonly root: string;
  readonly task: string;
  readonly type: 'stdout' | 'stderr';
  readonly origin: 'start' | 'end';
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
  let position = findPosition(await listLogs(dir, options), options.origin, options.offset);
  while (!position && options.follow && !options.isOver?.()) {
    yield undefined;
    await clock.sleep(200, signal);
    position = findPosition(await listLogs(dir, options), options.origin, options.offset);
  }
  for (let at = position; at; ) {
    const { file } = at;
    yield* readOne({ dir, options, file, offset: at.offset, clock, signal });
    const next = (await listLogs(dir, options)).find((entry) => entry.index > file.index);
    at = next && { file: next, offset: 0 };
  }
}

interface OneFile {
  readonly dir: SafeDir;
  readonly options: LogReaderOptions;
  readonly file: LogFile;
  readonly offset: number;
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
    let rotated = false;
    while (!one.signal.aborted) {
      // Checked first, so that the read below sees everything that the task wrote.
      const over = one.options.isOver?.() === true;
      const chunk: FileChunk = await follower.next();
      if (chunk.kind === 'data') yield { data: chunk.data, file: path, offset: chunk.offset };
      else if (chunk.kind === 'truncated') continue;
      // Anything written between the previous read and the rotation has now been read.
      else if (rotated || chunk.kind === 'deleted' || !one.options.follow) return;
      else {
        const files = await listLogs(one.dir, one.options);
        rotated = files.some((entry) => entry.index > one.file.index);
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
