// SPDX-License-Identifier: MPL-2.0
// Where the record of a volume's seeded files is: beside the volume, out of its tasks' reach, or inside it while it travels.

import { existsSync } from 'node:fs';
import { lstat, mkdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

/** The name of the file that lists what seeds have put into a volume. */
export const seedRecordName = '.serai-seed';

/** Returns the path of the record beside a volume's directory. No other volume's record is in the same directory. */
export const seedRecordPath = (volume: string): string =>
  join(dirname(volume), '.seed-records', basename(volume), seedRecordName);

/** Takes the record out of a volume. It stays inside one that is a file system of its own. */
export async function unpackSeedRecord(volume: string): Promise<void> {
  const inside = join(volume, seedRecordName);
  if (!(await lstat(inside).catch(() => undefined))?.isFile()) return;
  await mkdir(dirname(seedRecordPath(volume)), { recursive: true, mode: 0o700 });
  await rename(inside, seedRecordPath(volume)).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EXDEV') throw error;
  });
}

/** Puts the record into a volume that no task uses, so that it goes wherever the files go. */
export async function packSeedRecord(volume: string): Promise<void> {
  if (existsSync(volume) && existsSync(seedRecordPath(volume))) {
    await rm(join(volume, seedRecordName), { recursive: true, force: true });
    await rename(seedRecordPath(volume), join(volume, seedRecordName));
  }
  await deleteSeedRecord(volume);
}

/** Deletes the record beside a volume's directory. */
export const deleteSeedRecord = (volume: string): Promise<void> =>
  rm(dirname(seedRecordPath(volume)), { recursive: true, force: true });
