// SPDX-License-Identifier: MPL-2.0
// The storage engine of a single-server region: a log of batches and periodic checkpoints of all rows, in files.
// See docs/adr/0002-embedded-store.md for why it is not a database.

import { Readable } from 'node:stream';
import { AppError, type Logger, SerialQueue, TaskSet } from '#base';
import { checkBatch } from '../batch-check.ts';
import { BatchFeed } from '../batch-feed.ts';
import type { Batch, CommitOutcome, CommittedBatch, Engine, Leadership, RowsAt } from '../contract.ts';
import { alwaysLeader } from '../leading.ts';
import { damagedSnapshot, decodeRowStream, encodeRowStream } from '../row-stream.ts';
import {
  type CheckpointJob,
  wantsCheckpoint,
  writeCheckpoint,
  writeCheckpointInThread,
} from './checkpoint-file.ts';
import {
  checkFormat,
  checkpointName,
  corruptFileError,
  findDataFiles,
  formatFile,
  formatFileContents,
  logName,
} from './data-directory.ts';
import { DirectoryLock } from './directory-lock.ts';
import { type Disk, type DiskFile, nodeDisk, replaceFile } from './disk.ts';
import { LogFile } from './log-file.ts';
import { type LogScan, scanLog } from './log-scan.ts';
import { LogSurvey } from './log-survey.ts';
import { openView, type ViewFiles, writeStream } from './state-view.ts';

/** The directory and checkpoint threshold of the embedded engine. */
interface EmbeddedEngineOptions {
  /** Created with mode 0700. Used by nothing else. */
  readonly directory: string;
  /**
   * The log size in bytes that triggers a checkpoint, or the last checkpoint's size if that is larger. See also
   * `wantsCheckpoint`. A higher value means fewer writes and slower startup.
   */
  readonly checkpointBytes?: number;
}

/** The log of the embedded engine, and replacements for its disk and lock in tests. */
interface EmbeddedEngineDependencies {
  readonly log: Logger;
  readonly disk?: Disk;
  /** Locks the directory against other processes. Defaults to `DirectoryLock`. */
  readonly lock?: (disk: Disk, directory: string) => Promise<{ release(): void }>;
}

const defaultCheckpointBytes = 64 * 1024 * 1024;
/** Input size in bytes from which a checkpoint is written in a worker thread. */
const threadBytes = 8 * 1024 * 1024;
/** Bytes of recent batches to buffer. It is small because no other server follows, and old batches burden the collector. */
const feedBytes = 512 * 1024;

interface ClosedLog {
  readonly path: string;
  readonly from: number;
  readonly end: number;
}

/** Everything that exists while the engine is open. */
interface Opened {
  readonly lock: { release(): void };
  readonly feed: BatchFeed;
  /** index and size of the newest checkpoint */
  checkpoint: { readonly index: number; readonly bytes: number } | undefined;
  /** The closed logs after the checkpoint. */
  closedLogs: ClosedLog[];
  log: LogFile;
}

/** The storage engine of a single server: a write-ahead log and checkpoints in local files. */
export class EmbeddedEngine implements Engine {
  readonly limits = { maxChanges: 10_000, maxBytes: 16 * 1024 * 1024 };
  readonly #directory: string;
  readonly #checkpointBytes: number;
  readonly #disk: Disk;
  readonly #lock: NonNullable<EmbeddedEngineDependencies['lock']>;
  readonly #log: Logger;
  readonly #tasks: TaskSet;
  readonly #ended = new AbortController();
  #opened: Opened | undefined;
  /** Serializes commits, log rotations and restores. */
  readonly #queue = new SerialQueue();
  #checkpointing = false;
  /** After a failed checkpoint, the log size at which to retry. */
  #checkpointNotBefore = 0;

  constructor(options: EmbeddedEngineOptions, dependencies: EmbeddedEngineDependencies) {
    this.#directory = options.directory;
    this.#checkpointBytes = options.checkpointBytes ?? defaultCheckpointBytes;
    this.#disk = dependencies.disk ?? nodeDisk;
    this.#lock = dependencies.lock ?? DirectoryLock.acquire;
    this.#log = dependencies.log;
    this.#tasks = new TaskSet(dependencies.log);
  }

  open(): Promise<RowsAt> {
    return this.#queue.run(async () => {
      if (this.#ended.signal.aborted) throw closedError();
      if (this.#opened) return openView(this.#disk, this.#files(this.#opened));
      const survey = new LogSurvey();
      this.#opened = await this.#openFiles(survey);
      return openView(this.#disk, this.#files(this.#opened), survey);
    });
  }

  commit(batch: Batch): Promise<CommitOutcome> {
    return this.#queue.run(async () => {
      const opened = this.#mustBeOpen();
      checkBatch(batch, this.limits);
      if (batch.expect !== opened.log.index) return 'fenced';
      await opened.log.append(batch);
      opened.feed.push({ index: batch.index, changes: batch.changes });
      if (this.#wantsCheckpoint(opened)) this.#startCheckpoint();
      return 'committed';
    });
  }

  async *follow(from: number, signal?: AbortSignal): AsyncGenerator<CommittedBatch> {
    yield* this.#mustBeOpen().feed.follow(from, signal);
  }

  async committedIndex(): Promise<number> {
    return this.#mustBeOpen().log.index;
  }

  leadership(_candidate: string, signal?: AbortSignal): AsyncIterable<Leadership> {
    return alwaysLeader(this.#ended.signal, signal);
  }

  snapshot(): Readable {
    const { disk, files } = { disk: this.#disk, files: (): ViewFiles => this.#files(this.#mustBeOpen()) };
    const view = this.#queue.run(() => openView(disk, files()));
    async function* bytes(): AsyncGenerator<Buffer> {
      const rowsAt = await view;
      try {
        yield* encodeRowStream(rowsAt);
      } finally {
        await rowsAt.discard();
      }
    }
    // An error before anybody reads is reported by the read.
    view.catch(() => {});
    const stream = Readable.from(bytes(), { objectMode: false });
    // A generator that never started has no finally.
    stream.once('close', () => {
      view.then((opened) => opened.discard()).catch(() => {});
    });
    return stream;
  }

  readSnapshot(from: Readable): Promise<RowsAt> {
    return decodeRowStream(from, damagedSnapshot);
  }

  restore(from: Readable): Promise<number> {
    return this.#queue.run(async () => {
      const opened = this.#mustBeOpen();
      const source = await this.readSnapshot(from);
      const index = Math.max(opened.log.index, source.index) + 1;
      const path = this.#path(checkpointName(index));
      await writeStream(this.#disk, `${path}.tmp`, encodeRowStream({ index, rows: source.rows }));
      // The log first: a checkpoint without one would look like a lost file.
      const log = await this.#createLog(index);
      try {
        await this.#disk.rename(`${path}.tmp`, path);
      } catch (error) {
        await log.close({ mark: false });
        await this.#disk.remove(this.#path(logName(index)));
        throw error;
      }
      await this.#disk.syncDirectory(this.#directory);
      await this.#replaceBy(opened, { index, log });
      opened.feed.push({ index, changes: [], reset: true });
      return index;
    });
  }

  async close(): Promise<void> {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    await this.#tasks.stop();
    await this.#queue.run(async () => {
      const opened = this.#opened;
      this.#opened = undefined;
      if (!opened) return;
      opened.feed.close();
      try {
        await opened.log.close({ mark: true });
      } finally {
        opened.lock.release();
      }
    });
  }

  #path(name: string): string {
    return `${this.#directory}/${name}`;
  }

  #mustBeOpen(): Opened {
    if (!this.#opened || this.#ended.signal.aborted) throw closedError();
    return this.#opened;
  }

  async #openFiles(survey: LogSurvey): Promise<Opened> {
    let lock: Opened['lock'] | undefined;
    try {
      await this.#disk.makeDirectory(this.#directory);
      lock = await this.#lock(this.#disk, this.#directory);
      return await this.#openLocked(lock, survey);
    } catch (error) {
      lock?.release();
      throw error instanceof AppError ? error : unusable(this.#directory, error as Error);
    }
  }

  async #openLocked(lock: Opened['lock'], survey: LogSurvey): Promise<Opened> {
    await checkFormat(this.#disk, this.#directory);
    const files = await findDataFiles(this.#disk, this.#directory);
    if (files.isNew) {
      const log = await this.#createLog(0);
      await replaceFile(this.#disk, this.#directory, formatFile, formatFileContents);
      return { lock, feed: new BatchFeed(0, feedBytes), checkpoint: undefined, closedLogs: [], log };
    }
    const { closedLogs, log } = await this.#openLogs(await this.#withoutEmpty(files.logs), survey);
    for (const name of files.leftovers) await this.#disk.remove(this.#path(name));
    const checkpoint = files.checkpoint === undefined ? undefined : await this.#sizeOf(files.checkpoint);
    return { lock, feed: new BatchFeed(log.index, feedBytes), checkpoint, closedLogs, log };
  }

  async #sizeOf(index: number): Promise<{ index: number; bytes: number }> {
    const file = await this.#disk.open(this.#path(checkpointName(index)), 'read');
    try {
      return { index, bytes: await file.size() };
    } finally {
      await file.close();
    }
  }

  /** Opens the logs, checking that each starts where the previous one ends. */
  async #openLogs(
    starts: readonly number[],
    survey: LogSurvey,
  ): Promise<{ closedLogs: ClosedLog[]; log: LogFile }> {
    const closedLogs: ClosedLog[] = [];
    for (const [at, from] of starts.entries()) {
      const path = this.#path(logName(from));
      const file = await this.#disk.open(path, 'write', 'through');
      try {
        const scan = await scanLog(file, { path, from, visit: ({ changes }) => survey.add(changes) });
        const next = starts[at + 1];
        if (next === undefined || (await this.#wasNeverUsed(next, scan.index))) {
          return { closedLogs, log: await this.#goOn(file, { path, from }, scan) };
        }
        // Only its close marker may be torn: every batch that the next log builds on must be present.
        if (scan.index !== next) {
          throw corruptFileError(path, `it ends at index ${scan.index}, not ${next}`);
        }
        closedLogs.push({ path, from, end: scan.end });
      } catch (error) {
        await file.close();
        throw error;
      }
      await file.close();
    }
    throw new AppError('internal', `no log in state directory "${this.#directory}"`);
  }

  /** Opens the newest log for writing, and discards any partial write that a crash left at its end. */
  async #goOn(file: DiskFile, log: { path: string; from: number }, scan: LogScan): Promise<LogFile> {
    const { index, end, cutBytes } = scan;
    if (cutBytes === 0) return new LogFile(file, { ...log, index, end, size: scan.size });
    this.#log.warn('dropped a write that was cut short before it was acknowledged', {
      path: log.path,
      bytes: cutBytes,
    });
    await file.truncate(end);
    await file.sync();
    return new LogFile(file, { ...log, index, end, size: end });
  }

  /** Removes empty logs before the last one, which a disk failure during their creation left. */
  async #withoutEmpty(starts: readonly number[]): Promise<number[]> {
    const used: number[] = [];
    for (const [at, from] of starts.entries()) {
      const isBetween = at > 0 && at < starts.length - 1;
      if (isBetween && (await this.#logSize(from)) === 0) await this.#disk.remove(this.#path(logName(from)));
      else used.push(from);
    }
    return used;
  }

  /** Removes an empty log that an interrupted restore or checkpoint left while writes continued in the previous one. */
  async #wasNeverUsed(next: number, index: number): Promise<boolean> {
    if (next === index || (await this.#logSize(next)) > 0) return false;
    await this.#disk.remove(this.#path(logName(next)));
    return true;
  }

  async #logSize(from: number): Promise<number> {
    const file = await this.#disk.open(this.#path(logName(from)), 'read');
    try {
      return await file.size();
    } finally {
      await file.close();
    }
  }

  async #createLog(from: number): Promise<LogFile> {
    const path = this.#path(logName(from));
    await this.#disk.remove(path);
    const file = await this.#disk.open(path, 'create', 'through');
    await file.sync();
    await this.#disk.syncDirectory(this.#directory);
    return new LogFile(file, { path, from, index: from, end: 0, size: 0 });
  }

  #files(opened: Opened): ViewFiles {
    const { checkpoint, closedLogs, log } = opened;
    return {
      index: log.index,
      checkpoint: checkpoint && this.#path(checkpointName(checkpoint.index)),
      logs: [...closedLogs, { path: log.path, end: log.end }],
    };
  }

  #wantsCheckpoint({ checkpoint, log }: Opened): boolean {
    const leastBytes = Math.max(this.#checkpointBytes, checkpoint?.bytes ?? 0, this.#checkpointNotBefore);
    return !this.#checkpointing && wantsCheckpoint(log, leastBytes);
  }

  #startCheckpoint(): void {
    this.#checkpointing = true;
    this.#tasks.run('checkpoint', async (signal) => {
      try {
        await this.#checkpoint(signal);
        this.#checkpointNotBefore = 0;
      } catch (error) {
        if (signal.aborted) return;
        this.#log.error('writing a checkpoint failed; the log grows meanwhile', { error });
        this.#checkpointNotBefore = (this.#opened?.log.end ?? 0) + this.#checkpointBytes;
      } finally {
        this.#checkpointing = false;
      }
    });
  }

  /** Switches commits to a new log, and writes the checkpoint concurrently. */
  async #checkpoint(signal: AbortSignal): Promise<void> {
    const files = await this.#queue.run(async () => {
      const opened = this.#mustBeOpen();
      const next = await this.#createLog(opened.log.index);
      const { log } = opened;
      opened.closedLogs = [...opened.closedLogs, { path: log.path, from: log.from, end: log.end }];
      opened.log = next;
      await log.close({ mark: true });
      return { ...this.#files(opened), logs: opened.closedLogs };
    });
    const path = this.#path(checkpointName(files.index));
    try {
      await this.#writeCheckpoint({ files, path: `${path}.tmp` }, signal);
    } catch (error) {
      // Ignore the failure if a restore removed the input.
      if (this.#opened?.log.from === files.index) throw error;
    }
    await this.#queue.run(async () => {
      const opened = this.#opened;
      // The engine is closing, or a restore has made it obsolete.
      if (signal.aborted || opened?.log.from !== files.index) {
        await this.#disk.remove(`${path}.tmp`);
        return;
      }
      await this.#disk.rename(`${path}.tmp`, path);
      await this.#disk.syncDirectory(this.#directory);
      await this.#dropOlder(opened, await this.#sizeOf(files.index));
    });
  }

  async #writeCheckpoint(job: CheckpointJob, signal: AbortSignal): Promise<void> {
    const logBytes = job.files.logs.reduce((sum, log) => sum + log.end, 0);
    const bytes = logBytes + (this.#opened?.checkpoint?.bytes ?? 0);
    // Only the real disk can be used from a worker thread.
    if (this.#disk !== nodeDisk || bytes < threadBytes) {
      await writeCheckpoint(this.#disk, job, signal);
      return;
    }
    try {
      await writeCheckpointInThread(job, signal);
    } catch (error) {
      await this.#disk.remove(job.path);
      throw error;
    }
  }

  async #dropOlder(opened: Opened, checkpoint: { index: number; bytes: number }): Promise<void> {
    const old = opened.checkpoint;
    const logs = opened.closedLogs;
    opened.checkpoint = checkpoint;
    opened.closedLogs = [];
    for (const { path } of logs) await this.#disk.remove(path);
    if (old) await this.#disk.remove(this.#path(checkpointName(old.index)));
  }

  async #replaceBy(opened: Opened, next: { index: number; log: LogFile }): Promise<void> {
    const before = opened.log;
    opened.log = next.log;
    opened.closedLogs = [...opened.closedLogs, { path: before.path, from: before.from, end: before.end }];
    await before.close({ mark: false });
    await this.#dropOlder(opened, await this.#sizeOf(next.index));
  }
}

function unusable(directory: string, error: Error): AppError {
  return new AppError(
    'invalid',
    `state directory "${directory}" can't be used (${error.message}): check that it is a directory this user may write to`,
    { cause: error },
  );
}

function closedError(): AppError {
  return new AppError('unavailable', 'the state engine is not open');
}
