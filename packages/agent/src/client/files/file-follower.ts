// SPDX-License-Identifier: MPL-2.0
// Reads an open file in chunks, and follows it as it grows.

import { type FSWatcher, watch } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import type { Clock } from '#base';
import { Notifier } from '#base';

/**
 * Maximum number of bytes read at a time from a followed file, which bounds the memory per reader. The rest follows in
 * later chunks.
 */
export const maxChunkBytes = 64 * 1024;
/** Interval in milliseconds at which a followed file is polled, for file systems without change notifications. */
export const pollMs = 200;

/** The result of one read from an allocation's file that is being followed like `tail -f`. */
export type FileChunk =
  /** `offset` is the position after the data. */
  | { readonly kind: 'data'; readonly data: Buffer; readonly offset: number }
  /** There is nothing new. Call `wait` before reading again. */
  | { readonly kind: 'end' }
  /** The file shrank, and reading restarts from its beginning. */
  | { readonly kind: 'truncated' }
  /** The file was unlinked and has been read to its end. */
  | { readonly kind: 'deleted' };

/** Reads an open file and follows it as it grows, like `tail -f`. */
export class FileFollower {
  readonly #file: FileHandle;
  readonly #clock: Clock;
  readonly #changed = new Notifier();
  #watcher: FSWatcher | undefined;
  #unwatchable = false;
  #offset: number;
  /** Whether the file has changed since the last read. */
  #dirty = false;

  constructor(file: FileHandle, offset: number, clock: Clock) {
    this.#file = file;
    this.#offset = offset;
    this.#clock = clock;
  }

  get offset(): number {
    return this.#offset;
  }

  async next(maxBytes = maxChunkBytes): Promise<FileChunk> {
    this.#dirty = false;
    const data = Buffer.allocUnsafe(Math.min(maxBytes, maxChunkBytes));
    const { bytesRead } = await this.#file.read(data, 0, data.length, this.#offset);
    if (bytesRead > 0) {
      this.#offset += bytesRead;
      return { kind: 'data', data: data.subarray(0, bytesRead), offset: this.#offset };
    }
    const { size, nlink } = await this.#file.stat();
    if (size < this.#offset) {
      this.#offset = 0;
      return { kind: 'truncated' };
    }
    return { kind: nlink === 0 ? 'deleted' : 'end' };
  }

  /** Resolves when there may be new data. Rejects when aborted. */
  async wait(signal: AbortSignal): Promise<void> {
    if (!this.#watcher && !this.#unwatchable) {
      // The caller reads once more, which finds anything written before the watch started.
      this.#watch();
      return;
    }
    if (this.#dirty) return;
    await Notifier.anyWithin([this.#changed], pollMs, { clock: this.#clock, signal });
  }

  async close(): Promise<void> {
    this.#watcher?.close();
    await this.#file.close();
  }

  /** Watches the open file rather than its path, which could be replaced. */
  #watch(): void {
    const changed = (): void => {
      this.#dirty = true;
      this.#changed.notify();
    };
    try {
      this.#watcher = watch(`/proc/self/fd/${this.#file.fd}`, { persistent: false }, changed);
      // Polling continues if the watch fails.
      this.#watcher.on('error', () => {});
    } catch {
      this.#watcher = undefined;
      this.#unwatchable = true;
    }
  }
}
