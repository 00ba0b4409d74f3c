// SPDX-License-Identifier: MPL-2.0
// Migrations of the records of volumes.

import type { BackupSourceRow } from '../tables/backup-rows.ts';
import { type Migration, rowWrites } from './migration.ts';

/** Serai 0.4.0 kept only `Pinned`, which says that a volume was moved or restored at least once. */
const generationOf = ({ Pinned, Generation }: BackupSourceRow): number => (Pinned ? Generation || 1 : 0);

/** Stores each volume's generation, without which a task could start on an outdated copy. */
export const volumeGenerations: Migration = {
  name: 'volume generations',
  pending: (state) =>
    rowWrites(
      state,
      'backupSources',
      (row) => row.Generation !== generationOf(row),
      (tx, row) => tx.put('backupSources', { ...row, Generation: generationOf(row) }),
    ),
};

/** Has a repository read in full if Serai 0.5.0 recorded an error for it, since that may or may not be damage. */
export const repositoryErrors: Migration = {
  name: 'repository errors',
  pending: (state) =>
    rowWrites(
      state,
      'backupSources',
      (row) => row.RepositoryError !== '' && row.RetriedError === undefined && !row.MayBeDamaged,
      (tx, row) => tx.put('backupSources', { ...row, MayBeDamaged: true }),
    ),
};
