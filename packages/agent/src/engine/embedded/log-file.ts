// SPDX-License-Identifier: MPL-2.0
// An append-only log of batches. Space is preallocated with zeros, so that a flush need not change the file's size,
// which makes fdatasync about twice as fast on ext4.

import { AppError } from '#base';
import { batchPayloadBytes, writeBatch } from '../change-codec.ts';
import type { Batch } from '../contract.ts';
import { encodeFrame, frameHeaderBytes, frameKind, sealFrame } from '../frame.ts';
import type { DiskFile } from './disk.ts';

/** Bytes preallocated at a time. A higher value means fewer pauses, and more disk space for an idle agent. */
const aheadBytes = 4 * 1024 * 1024;
/** More space is preallocated when fewer bytes than this remain. */
const lowBytes = 1024 * 1024;

/** Batches above this size in bytes suspend preallocation: writing twice would cost more than growing the file. */
const largeBytes = 64 * 1024;
/** The number of small batches after which preallocation resumes. */
const largeForBatches = 16;
const zerosBytes = 1024 * 1024;

/** The path, index range and size of an open log of the embedded engine. */
interface LogFileOptions {
  readonly path: string;
  readonly from: number;
  readonly index: number;
  readonly end: number;
  readonly size: number;
}

/** The embedded storage engine's write-ahead log: an append-only file of committed write batches. */
export class LogFile {
  readonly path: string;
  /** The log holds the batches after this index. */
  readonly from: number;
  readonly #file: DiskFile;
  #index: number;
  #end: number;
  #allocated: number;
  #extending: Promise<void> | undefined;
  /** After a failed preallocation, the log size at which to retry. */
  #extendNotBefore = 0;
  #broken: Error | undefined;
  #grownBytes = 0;
  #sinceLarge = largeForBatches;
  /** The buffer of the last large batch, reused because fresh memory costs a page fault per page. */
  #room: Buffer | undefined;

  constructor(file: DiskFile, options: LogFileOptions) {
    this.#file = file;
    this.path = options.path;
    this.from = options.from;
    this.#index = options.index;
    this.#end = options.end;
    this.#allocated = options.size;
  }

  /** The index of the last batch. */
  get index(): number {
    return this.#index;
  }

  /** Bytes in use. */
  get end(): number {
    return this.#end;
  }

  /** How much the batches appended since opening have grown the rows, in bytes. */
  get grownBytes(): number {
    return this.#grownBytes;
  }

  /** Appends a batch durably. Calls must not overlap. If it throws, the batch is not in the log. */
  async append(batch: Batch): Promise<void> {
    if (this.#broken) throw this.#brokenError(this.#broken);
    const frame = this.#frameOf(batch);
    // Do not write beyond #allocated while zeros are being written there.
    if (this.#end + frame.length > this.#allocated) await this.#extending;
    try {
      await this.#file.write(frame, this.#end);
      await this.#file.sync();
    } catch (error) {
      await this.#rollBack(error as Error);
      throw writeError(this.path, error as NodeJS.ErrnoException);
    }
    this.#end += frame.length;
    this.#index = batch.index;
    this.#allocated = Math.max(this.#allocated, this.#end);
    this.#grownBytes += batch.grownBytes ?? 0;
    if (!this.#room && this.#allocated - this.#end < lowBytes) this.#extend();
  }

  #frameOf({ index, changes }: Batch): Buffer {
    const size = frameHeaderBytes + batchPayloadBytes(changes);
    this.#sinceLarge = size > largeBytes ? 0 : this.#sinceLarge + 1;
    if (this.#sinceLarge > largeForBatches) this.#room = undefined;
    else if (size > (this.#room?.length ?? 0)) this.#room = Buffer.allocUnsafeSlow(Math.ceil(1.5 * size));
    const frame = this.#room?.subarray(0, size) ?? Buffer.allocUnsafe(size);
    writeBatch(frame.subarray(frameHeaderBytes), { index, changes });
    return sealFrame(frameKind.batch, frame);
  }

  /** Closes the file. With `mark`, it first records a clean shutdown. */
  async close(options: { mark: boolean }): Promise<void> {
    await this.#extending;
    try {
      if (options.mark && !this.#broken) {
        await this.#file.write(encodeFrame(frameKind.closed, Buffer.alloc(0)), this.#end);
        await this.#file.sync();
      }
    } finally {
      await this.#file.close();
    }
  }

  /** Truncates a failed batch, so that it does not reappear at the next start. */
  async #rollBack(cause: Error): Promise<void> {
    try {
      await this.#extending;
      await this.#file.truncate(this.#end);
      await this.#file.sync();
      this.#allocated = this.#end;
    } catch {
      this.#broken = cause;
    }
  }

  #brokenError(cause: Error): AppError {
    return new AppError(
      'unavailable',
      `state log "${this.path}" could not be repaired after a failed write (${cause.message}): writes are disabled; fix the disk and restart the agent`,
      { cause, context: { needsRestart: true } },
    );
  }

  /** Preallocates space in the background. A full disk is reported by the next append that needs the space. */
  #extend(): void {
    if (this.#extending || this.#end < this.#extendNotBefore) return;
    const from = this.#allocated;
    this.#extending = this.#writeZeros(from, from + aheadBytes)
      .then(() => {
        this.#allocated = from + aheadBytes;
      })
      .catch(async () => {
        this.#extendNotBefore = this.#end + aheadBytes;
        await this.#file.truncate(from).catch(() => {});
      })
      .finally(() => {
        this.#extending = undefined;
      });
  }

  async #writeZeros(from: number, to: number): Promise<void> {
    const zeros = Buffer.alloc(zerosBytes);
    for (let at = from; at < to; at += zeros.length) await this.#file.write(zeros, at);
  }
}

function writeError(path: string, error: NodeJS.ErrnoException): AppError {
  const full = error.code === 'ENOSPC' || error.code === 'EDQUOT';
  const why = full ? 'the disk is full: make room and try again' : error.message;
  return new AppError(
    'unavailable',
    `the write was refused, since state log "${path}" could not be written: ${why}`,
    {
      reason: 'write-refused',
      cause: error,
      context: { path, errno: error.code },
    },
  );
}
