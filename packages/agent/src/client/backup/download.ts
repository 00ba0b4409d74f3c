// SPDX-License-Identifier: MPL-2.0
// Downloads the backup that the leader's request names.

import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Restic } from '#backup';
import { AppError } from '#base';
import { deleteSeedRecord, packSeedRecord, seedRecordPath } from '#volumes';
import { requireSpace } from './free-space.ts';
import { repositoryOf, type Session } from './session.ts';

/** Restores the files of the requested backup into a directory. */
export async function downloadFiles(restic: Restic, session: Session, directory: string): Promise<void> {
  const { order, volume, signal, step } = session;
  // An earlier attempt may have been for another backup.
  await deleteSeedRecord(directory);
  const what = { id: order.Backup, into: dirname(seedRecordPath(directory)), volume: directory };
  await restic.restore(repositoryOf(order, volume), what, { onProgress: step('downloading'), signal });
  await packSeedRecord(directory);
}

/** Writes the dump in the requested backup to a new file. @throws AppError `not-found` if it is empty */
export async function downloadDump(restic: Restic, session: Session, file: string): Promise<void> {
  const { order, volume, signal, step } = session;
  await requireSpace(dirname(file), order.Bytes ?? 0);
  const report = step('downloading');
  await using handle = await open(file, 'ax', 0o600);
  let bytes = 0;
  const onOutput = async (chunk: Buffer): Promise<void> => {
    await handle.appendFile(chunk);
    bytes += chunk.length;
    report(bytes, 0);
  };

  await restic.readDump(repositoryOf(order, volume), order.Backup, { onOutput, signal });
  if (bytes === 0) throw new AppError('not-found', `backup ${order.Backup} holds no dump`);
}
