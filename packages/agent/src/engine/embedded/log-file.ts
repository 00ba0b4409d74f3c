// SPDX-License-Identifier: MPL-2.0
// A log of batches, appended to. Space is written ahead with zeros, so that a flush does not have to change the file's
// size: that makes an fdatasync about twice as fast on ext4.

import { AppError } from '#base';
import { batchPayloadBytes, writeBatch } from '../change-codec.ts';
import type { Batch } from '../contract.ts';
import { encodeFrame, frameHeaderBytes, frameKind, sealFrame } from '../frame.ts';
import type { DiskFile } from './disk.ts';

/** Zeros written ahead at once. Larger: fewer pauses, more disk for an idle agent. */
const aheadBytes = 4 * 1024 * 1024;
/** Written again when less than this is left. */
const lowBytes = 1024 * 1024;

/** After a batch of more bytes no zeros are written: it takes longer to write twice than to change the size. */
const largeBytes = 64 * 1024;
/** Small batches after which the large ones are taken to be over. */
const largeForBatches = 16;
const zerosBytes = 1024 * 1024;

export interface LogFileOptions {
  readonly path: string;
  readonly from: number;
  readonly index: number;
  readonly end: number;
  readonly size: number;
}

export class LogFile {
  readonly path: string;
  /** the log holds the batches after this index */
  readonly from: number;
  readonly #file: DiskFile;
  #index: number;
  #end: number;
  #allocated: number;
  #extending: Promise<void> | undefined;
  /** after a failure: no new attempt before the log has grown to this */
  #extendNotBefore = 0;
  #broken: Error | undefined;
  #grownBytes = 0;
  #sinceLarge = largeForBatches;
  /** Of the last large batch, for the next one: fresh memory costs a fault of the kernel's for each page. */
  #room: Buffer | undefined;

  constructor(file: DiskFile, options: LogFileOptions) {
    this.#file = file;
    this.path = options.path;
    this.from = options.from;
    this.#index = options.index;
    this.#end = options.end;
    this.#allocated = options.size;
  }

  /** Newest index in it. */
  get index(): number {
    return this.#index;
  }

  /** Bytes in use. */
  get end(): number {
    return this.#end;
  }

  /** What the batches appended since it was opened have added to the rows. */
  get grownBytes(): number {
    return this.#grownBytes;
  }

  /** One at a time. Durable when it resolves. When it throws, the batch is not in the log. */
  async append(batch: Batch): Promise<void> {
    if (this.#broken) throw this.#refusal(this.#broken);
    const frame = this.#frameOf(batch);
    // What lies beyond #allocated belongs to the zeros while they are being written.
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

  /** Marks the log as closed in order, and closes the file. */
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

  /** Takes the failed batch out again: it was refused, so it must not come back at the next start. */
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

  #refusal(cause: Error): AppError {
    return new AppError(
      'unavailable',
      `state log "${this.path}" could not be repaired after a failed write (${cause.message}): no more writes are taken; fix the disk and restart the agent`,
      { cause },
    );
  }

  /** In the background; a full disk is found out by the next append that needs the space. */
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
      cause: error,
      context: { path, errno: error.code },
    },
  );
}
