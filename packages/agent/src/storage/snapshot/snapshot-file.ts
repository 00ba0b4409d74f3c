// SPDX-License-Identifier: MPL-2.0
// Opens and inspects snapshot files, encrypted or not, without a server.

import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { AppError, type Secret } from '#base';
import { readSnapshot } from '#engine';
import { inspectArchive, type TableSize } from '#state';
import { decryptSnapshot, isEncryptedSnapshot } from './encryption.ts';

/** The metadata of a snapshot file and the sizes of its tables. */
export interface SnapshotInfo {
  readonly id: string;
  /** File size in bytes. */
  readonly size: number;
  readonly index: number;
  readonly version: number;
  readonly encrypted: boolean;
  readonly tables: readonly TableSize[];
}

/**
 * Verifies a snapshot file, decrypting it if necessary, and describes its contents.
 * @throws AppError `invalid` that describes the problem
 */
export async function inspectSnapshotFile(path: string, key?: Secret): Promise<SnapshotInfo> {
  const { size } = await stat(path);
  const found = await inspectArchive({ readRows: readSnapshot }, await openSnapshotFile(path, key));
  const encrypted = await isSealedFile(path);
  return { id: found.ID, size, index: found.Index, version: found.Version, encrypted, tables: found.tables };
}

/** Opens a snapshot file as a plaintext stream for a restore. Decryption errors surface on the stream. */
export async function openSnapshotFile(path: string, key?: Secret): Promise<Readable> {
  const file = createReadStream(path);
  if (!(await isSealedFile(path))) return file;
  if (key) return Readable.from(decryptSnapshot(file, key), { objectMode: false });
  file.destroy();
  throw new AppError(
    'invalid',
    `"${path}" is encrypted: pass its key with -key-file, or set SERAI_SNAPSHOT_KEY`,
  );
}

async function isSealedFile(path: string): Promise<boolean> {
  const file = await open(path, 'r');
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(16), 0, 16, 0);
    return isEncryptedSnapshot(buffer.subarray(0, bytesRead));
  } finally {
    await file.close();
  }
}
