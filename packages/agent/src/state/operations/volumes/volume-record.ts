// SPDX-License-Identifier: MPL-2.0
// Creates and changes the record of a volume, or of the cluster state's backups.

import type { BackupSourceRow } from '../../tables/backup-rows.ts';
import type { Tx } from '../../tx.ts';

/** Returns the row of something that has never been backed up. */
export function newBackupSource(
  identity: Pick<BackupSourceRow, 'ID' | 'Kind' | 'Namespace' | 'Name' | 'NodeID'>,
): BackupSourceRow {
  return {
    ...identity,
    Spec: null,
    Repository: '',
    Backups: [],
    Expired: [],
    Copies: [],
    Error: '',
    RepositoryError: '',
    FailingSinceMs: 0,
    VerifiedMs: 0,
    CleanedMs: 0,
    HeldBy: '',
    Generation: 0,
    Pinned: false,
    AwaitsDump: false,
    ModifyIndex: 0,
  };
}

type SourceFields = Partial<Omit<BackupSourceRow, 'Pinned'>>;
/** The new fields of a backup source's row, or a function that derives them from the stored row. */
export type SourceChange = SourceFields | ((stored: BackupSourceRow) => SourceFields);

/** Changes the stored row of a backup source. If there is none, the change applies to `source`. */
export function updateBackupSource(tx: Tx, source: BackupSourceRow, change: SourceChange): void {
  const row = tx.get('backupSources', source.ID) ?? source;
  const fields = typeof change === 'function' ? change(row) : change;
  const next = { ...row, ...fields };
  tx.put('backupSources', { ...next, Pinned: next.Generation > 0, ModifyIndex: tx.index });
}
