// SPDX-License-Identifier: MPL-2.0
// Memory that the workers of one socket keeper share without their agent: a sparse file in /dev/shm, since a write to a
// busy disk would block a worker. The keeper's directory holds the random part of its name.

import {
  closeSync,
  constants,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { keeperFiles } from './protocol.ts';

/** Bytes that all workers of a socket keeper read and write, without locks. Unwritten bytes are zero. */
export interface SharedMemory {
  read(offset: number, length: number): Buffer;
  write(offset: number, bytes: Buffer): void;
  /** Whether the last write was lost, because the memory is missing or full. */
  readonly isFailing: boolean;
}

const pathOf = (id: string): string => `/dev/shm/serai-${id.replace(/[^\w-]/g, '')}`;

function attempt<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}

/** Anyone can create files in /dev/shm, so only a file of this user is accepted. */
function openExisting(idFile: string): number | undefined {
  const fd = openSync(pathOf(readFileSync(idFile, 'utf8')), constants.O_RDWR | constants.O_NOFOLLOW);
  const { uid, nlink } = fstatSync(fd);
  if (uid === process.getuid?.() && nlink === 1) return fd;
  closeSync(fd);
  return undefined;
}

function create(idFile: string, id: string): number {
  writeFileSync(idFile, id, { mode: 0o600 });
  return openSync(pathOf(id), 'wx+', 0o600);
}

/**
 * Opens the shared memory of the socket keeper in a directory. A worker calls it before it gives up root.
 * @param newId an unpredictable name for the memory, in case it doesn't exist yet
 */
export function openSharedMemory(directory: string, newId: string): SharedMemory {
  const idFile = join(directory, keeperFiles.sharedMemory);
  const fd = attempt(() => openExisting(idFile)) ?? attempt(() => create(idFile, newId));
  const memory = {
    isFailing: fd === undefined,
    read(offset: number, length: number): Buffer {
      const bytes = Buffer.allocUnsafe(length).fill(0);
      if (fd !== undefined) attempt(() => readSync(fd, bytes, 0, length, offset));
      return bytes;
    },
    write(offset: number, bytes: Buffer): void {
      if (fd === undefined) return;
      memory.isFailing = attempt(() => writeSync(fd, bytes, 0, bytes.length, offset)) !== bytes.length;
    },
  };
  return memory;
}

/** Returns all of the shared memory that a file names, if it still exists. */
export function readSharedBytes(idFile: string): Buffer | undefined {
  const fd = attempt(() => openExisting(idFile));
  if (fd === undefined) return undefined;

  const bytes = attempt(() => readFileSync(fd));
  closeSync(fd);
  return bytes;
}

/** Replaces the shared memory that a file names. Returns false if /dev/shm is missing or full. */
export function createSharedBytes(idFile: string, newId: string, bytes: Uint8Array): boolean {
  removeSharedMemory(idFile);
  const fd = attempt(() => create(idFile, newId));
  if (fd === undefined) return false;

  const written = attempt(() => writeSync(fd, bytes));
  closeSync(fd);
  return written === bytes.length;
}

/** Removes the shared memory that a file names, and that file. */
export function removeSharedMemory(idFile: string): void {
  attempt(() => rmSync(pathOf(readFileSync(idFile, 'utf8'))));
  rmSync(idFile, { force: true });
}
