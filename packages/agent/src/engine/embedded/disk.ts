// SPDX-License-Identifier: MPL-2.0
// The file operations the embedded engine needs, as an interface, so that tests can fill the disk or break a flush.

import { constants } from 'node:fs';
import { chmod, type FileHandle, open, readdir, readFile, rename, rm } from 'node:fs/promises';
import { type AtomicFileSystem, makeDurableDirectory, syncDirectory, writeFileAtomicOn } from '#base';
import { readAhead } from '../read-ahead.ts';

/** An open file of the embedded storage engine, which keeps a single server's state on local disk. */
export interface DiskFile {
  /** Reads into the buffer; returns the bytes read, fewer only at the end of the file. */
  read(into: Buffer, position: number): Promise<number>;
  /** Writes all of the bytes. */
  write(bytes: Uint8Array, position: number): Promise<void>;
  /** Flushes the data to disk (fdatasync). */
  sync(): Promise<void>;
  truncate(length: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/** The file system operations of the embedded engine, which tests replace to inject faults. */
export interface Disk {
  /**
   * Opens a file. `create` fails if it exists, and uses mode 0600. With `through`, writes are synchronous (O_DSYNC) and the
   * following `sync` is a no-op. That saves an event loop turn, which takes longer than the disk on a busy server.
   */
  open(path: string, mode: 'read' | 'write' | 'create', how?: 'through'): Promise<DiskFile>;
  /** Names in the directory. */
  list(directory: string): Promise<string[]>;
  /** Creates a directory with its parents, and sets its mode to 0700. */
  makeDirectory(path: string): Promise<void>;
  /** fsync of a directory: its entries are on the disk. */
  syncDirectory(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file if it exists. */
  remove(path: string): Promise<void>;
  /** Returns undefined if the file does not exist. */
  readText(path: string): Promise<string | undefined>;
}

const fileMode = 0o600;
const directoryMode = 0o700;

class NodeFile implements DiskFile {
  readonly #handle: FileHandle;
  readonly #writesThrough: boolean;
  /** The file's creation or new length has not been flushed. */
  #isUnflushed = true;

  constructor(handle: FileHandle, writesThrough: boolean) {
    this.#handle = handle;
    this.#writesThrough = writesThrough;
  }

  async read(into: Buffer, position: number): Promise<number> {
    let done = 0;
    while (done < into.length) {
      const { bytesRead } = await this.#handle.read(into, done, into.length - done, position + done);
      if (bytesRead === 0) break;
      done += bytesRead;
    }
    return done;
  }
  async write(bytes: Uint8Array, position: number): Promise<void> {
    let done = 0;
    while (done < bytes.length) {
      const { bytesWritten } = await this.#handle.write(bytes, done, bytes.length - done, position + done);
      done += bytesWritten;
    }
  }
  async sync(): Promise<void> {
    if (this.#writesThrough && !this.#isUnflushed) return;
    await this.#handle.datasync();
    this.#isUnflushed = false;
  }
  async truncate(length: number): Promise<void> {
    await this.#handle.truncate(length).finally(() => {
      this.#isUnflushed = true;
    });
  }
  async size(): Promise<number> {
    return (await this.#handle.stat()).size;
  }
  close(): Promise<void> {
    return this.#handle.close();
  }
}

const { O_CREAT, O_DSYNC, O_EXCL, O_RDONLY, O_RDWR } = constants;
const flags = { read: O_RDONLY, write: O_RDWR, create: O_RDWR | O_CREAT | O_EXCL } as const;

/** The Node.js implementation of the embedded storage engine's file operations, on the real file system. */
export const nodeDisk: Disk = {
  open: async (path, mode, how) =>
    new NodeFile(await open(path, flags[mode] | (how ? O_DSYNC : 0), fileMode), how !== undefined),
  list: (directory) => readdir(directory),
  makeDirectory: async (path) => {
    await makeDurableDirectory(path, directoryMode);
    await chmod(path, directoryMode);
  },
  syncDirectory: (path) => syncDirectory(path),
  rename: (from, to) => rename(from, to),
  remove: (path) => rm(path, { force: true }),
  readText: async (path) => {
    try {
      return await readFile(path, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
  },
};

/** Reads a byte range of an open file of the embedded storage engine in chunks, one chunk ahead of the consumer. */
export function chunksOf(
  file: DiskFile,
  range: { readonly from: number; readonly to: number },
): AsyncGenerator<Buffer> {
  return readAhead(readChunks(file, range));
}

async function* readChunks(
  file: DiskFile,
  range: { readonly from: number; readonly to: number },
): AsyncGenerator<Buffer> {
  for (let at = range.from; at < range.to; ) {
    const buffer = Buffer.allocUnsafe(Math.min(readBytes, range.to - at));
    const count = await file.read(buffer, at);
    if (count === 0) return;
    yield count === buffer.length ? buffer : buffer.subarray(0, count);
    at += count;
  }
}

/** Bytes per read. From 1 MiB, the allocator would map new pages for each chunk (see the launcher). */
const readBytes = 768 * 1024;

/** Atomically replaces a small text file in the directory of a server's embedded storage engine. */
export function replaceFile(disk: Disk, directory: string, name: string, text: string): Promise<void> {
  return writeFileAtomicOn(atomicFileSystemOf(disk), `${directory}/${name}`, text);
}

/**
 * Adapts the embedded storage engine's file operations to the interface for replacing files atomically. Temporary names
 * are fixed: the directory has one writer, and simulations must repeat.
 */
export function atomicFileSystemOf(disk: Disk): AtomicFileSystem {
  return {
    async createTemporary(target) {
      const path = `${target}.tmp`;
      await disk.remove(path);
      const file = await disk.open(path, 'create');
      return {
        path,
        append: async (bytes) => file.write(bytes, await file.size()),
        sync: () => file.sync(),
        close: () => file.close(),
      };
    },
    makeDirectory: (path) => disk.makeDirectory(path).then(() => true),
    syncDirectory: (path) => disk.syncDirectory(path),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
  };
}
