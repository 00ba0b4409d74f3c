// SPDX-License-Identifier: MPL-2.0
// The kinds of operation on backups and volumes.

import { sourceBackup } from './back-up.ts';
import { clusterRestore } from './cluster-restore.ts';
import { volumeDrain } from './drain.ts';
import { copyCleanup } from './kept-copies.ts';
import type { BackupKind } from './operation.ts';
import { volumeMove, volumeRestore } from './relocate.ts';
import { repositoryCheck } from './repositories.ts';
import { backupRun, backupVerify } from './requested.ts';

/** The kinds of operation on backups and volumes. A snapshot restore keeps the records of both. */
export const backupKinds: readonly BackupKind<unknown, unknown>[] = [
  sourceBackup,
  repositoryCheck,
  backupRun,
  backupVerify,
  volumeRestore,
  volumeMove,
  copyCleanup,
  volumeDrain,
  clusterRestore,
].map((kind) => ({ ...kind, outlivesSnapshotRestore: true as const }));
