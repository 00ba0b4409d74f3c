// SPDX-License-Identifier: MPL-2.0
// The audit sink that writes to a file. Rotation renames `audit.log` to `audit-<unix ns>.log`.

import { constants, writeSync } from 'node:fs';
import { type FileHandle, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { type Clock, makeDirectory, must } from '#base';
import type { Sink } from './sink.ts';

/** The path, mode and rotation settings of an audit log file. */
export interface FileSinkOptions {
  readonly path: string;
  readonly mode: number;
  /** The size in bytes at which the file is rotated; 0: never. */
  readonly rotateBytes: number;
  /** The age in milliseconds at which the file is rotated; 0: never. */
  readonly rotateMs: number;
  /** The number of rotated files to keep; 0: all. */
  readonly maxFiles: number;
}

/** Maximum size in bytes of an audit log write that is made synchronously. Larger writes go to the thread pool. */
const maxDirectBytes = 256 * 1024;
/** A synchronous write that takes longer than this many milliseconds counts as slow. */
const slowWriteMs = 50;
/** Milliseconds for which writes use the thread pool after a slow write. */
const slowPauseMs = 2_000;

const flags = constants.O_APPEND | constants.O_CREAT | constants.O_RDWR | constants.O_NOFOLLOW;

/** An audit sink that appends to a file and rotates it by size and age. */
export class FileSink implements Sink {
  readonly name: string;
  readonly #options: FileSinkOptions;
  readonly #clock: Clock;
  #file: FileHandle | undefined;
  #inode = 0;
  #bytes = 0;
  #openedMs = 0;
  #slowUntilMs = 0;
  /** Bytes of the current batch that are already written, since a disk may fill up partway. */
  #written = 0;

  constructor(options: FileSinkOptions, clock: Clock) {
    this.name = options.path;
    this.#options = options;
    this.#clock = clock;
  }

  async open(): Promise<void> {
    const { path, mode } = this.#options;
    makeDirectory(dirname(path), 0o700);
    this.#file = await open(path, flags, mode);
    const found = await this.#file.stat();
    const { size, ino, birthtimeMs } = found;
    // Apply the mode to an existing file too, but not to a device.
    if (found.isFile()) await this.#file.chmod(mode);
    this.#inode = ino;
    this.#bytes = size;
    this.#openedMs = size > 0 && birthtimeMs > 0 ? birthtimeMs : this.#clock.nowMs();
  }

  async write(lines: readonly string[]): Promise<void> {
    if (this.#written === 0) await this.#rotate();
    if (!this.#file) await this.open();
    const bytes = Buffer.from(lines.join(''));
    while (this.#written < bytes.length) {
      const count = await this.#writeSome(bytes.subarray(this.#written));
      this.#written += count;
      this.#bytes += count;
    }
    this.#written = 0;
  }

  /** Writes synchronously (4 µs), or through the thread pool (70 µs) while the disk is slow. */
  #writeSome(bytes: Buffer): number | Promise<number> {
    const file = must(this.#file, 'file');
    const startMs = this.#clock.monotonicMs();
    if (startMs < this.#slowUntilMs || bytes.length > maxDirectBytes)
      return file.write(bytes).then(({ bytesWritten }) => bytesWritten);
    const count = writeSync(file.fd, bytes);
    const endMs = this.#clock.monotonicMs();
    if (endMs - startMs > slowWriteMs) this.#slowUntilMs = endMs + slowPauseMs;
    return count;
  }

  async sync(): Promise<void> {
    await this.#file?.datasync();
  }

  /** Reopens the path if the file was moved or removed externally. */
  async reopen(): Promise<void> {
    const there = await stat(this.#options.path).catch(() => undefined);
    if (there?.ino === this.#inode || this.#written > 0) return;
    await this.close();
    await this.open();
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.datasync().catch(() => {});
    await file?.close();
  }

  async #rotate(): Promise<void> {
    const { path, rotateBytes, rotateMs } = this.#options;
    const full = rotateBytes > 0 && this.#bytes >= rotateBytes;
    const old = rotateMs > 0 && this.#bytes > 0 && this.#clock.nowMs() - this.#openedMs >= rotateMs;
    if (!full && !old) return;
    await this.close();
    const { directory, stem, extension } = partsOf(path);
    const latest = (await rotatedFiles(path)).at(-1);
    const after = latest === undefined ? 0n : BigInt(numberOf(path, latest)) + 1n;
    const now = BigInt(this.#clock.nowNs());
    // The name must be unique and sort last, even if the clock went backward.
    await rename(path, join(directory, `${stem}-${now > after ? now : after}${extension}`));
    await this.open();
    await this.#removeOld();
  }

  async #removeOld(): Promise<void> {
    const { path, maxFiles } = this.#options;
    if (maxFiles <= 0) return;
    const closed = await rotatedFiles(path);
    for (const file of closed.slice(0, Math.max(0, closed.length - maxFiles)))
      await rm(file, { force: true });
  }
}

function partsOf(path: string): { directory: string; stem: string; extension: string } {
  const extension = extname(path);
  return { directory: dirname(path), stem: basename(path, extension), extension };
}

/** Returns the paths of an audit log's rotated files, oldest first. */
export async function rotatedFiles(path: string): Promise<string[]> {
  const { directory } = partsOf(path);
  const names = await readdir(directory).catch(() => []);
  return names
    .filter((name) => /^\d+$/.test(numberOf(path, name)))
    .sort((a, b) => Number(BigInt(numberOf(path, a)) - BigInt(numberOf(path, b))))
    .map((name) => join(directory, name));
}

/** '' for a file of another name. */
function numberOf(path: string, file: string): string {
  const { stem, extension } = partsOf(path);
  const name = basename(file);
  return name.startsWith(`${stem}-`) && name.endsWith(extension)
    ? name.slice(stem.length + 1, name.length - extension.length)
    : '';
}
