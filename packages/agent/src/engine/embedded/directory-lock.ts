// SPDX-License-Identifier: MPL-2.0
// Limits a data directory to one process. Node has no file locks, but its bundled SQLite takes an fcntl lock on an empty
// file, which the kernel releases when the process exits.

import { open } from 'node:fs/promises';
import type { DatabaseSync } from 'node:sqlite';
import { AppError } from '#base';
import { type Disk, replaceFile } from './disk.ts';

const lockFile = 'lock';
const ownerFile = 'owner.json';

/** An exclusive lock on a data directory, released automatically when the process exits. */
export class DirectoryLock {
  readonly #database: DatabaseSync;

  private constructor(database: DatabaseSync) {
    this.#database = database;
  }

  /** Locks a directory. @throws AppError `conflict` that names the process that holds the lock */
  static async acquire(disk: Disk, directory: string): Promise<DirectoryLock> {
    const path = `${directory}/${lockFile}`;
    // SQLite would create it readable for all.
    await (await open(path, 'a', 0o600)).close();
    const { DatabaseSync } = await import('node:sqlite');
    const database = new DatabaseSync(path, { timeout: 0 });
    try {
      database.exec('PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE');
    } catch (error) {
      database.close();
      if ((error as { errcode?: unknown }).errcode !== sqliteBusy) throw error;
      throw await inUse(disk, directory);
    }
    await writeOwner(disk, directory);
    return new DirectoryLock(database);
  }

  release(): void {
    this.#database.close();
  }
}

const sqliteBusy = 5;

/** Records the PID for another process's error message. Failures are ignored, so that a full disk does not block startup. */
async function writeOwner(disk: Disk, directory: string): Promise<void> {
  try {
    await replaceFile(disk, directory, ownerFile, `${JSON.stringify({ pid: process.pid })}\n`);
  } catch {
    await disk.remove(`${directory}/${ownerFile}`).catch(() => {});
  }
}

async function inUse(disk: Disk, directory: string): Promise<AppError> {
  const text = (await disk.readText(`${directory}/${ownerFile}`)) ?? '';
  const pid = /"pid":(\d+)/.exec(text)?.[1];
  const owner = pid === undefined ? 'another process' : `the process with pid ${pid}`;
  return new AppError(
    'conflict',
    `state directory "${directory}" is in use by ${owner}: stop that agent or give this one another data_dir`,
  );
}
