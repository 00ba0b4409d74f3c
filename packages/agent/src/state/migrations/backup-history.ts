// SPDX-License-Identifier: MPL-2.0
// Serai 0.4.0 kept its backups, restores and moves in a table of their own, and did not store how far one had come.

import { type BackupOperation, backupOperationText, isOperationOpen } from '@serai/api';
import { volumeState } from '#model';
import { volumeNodeId } from '../operations/backup.ts';
import { updateBackupSource } from '../operations/volumes/volume-record.ts';
import type { BackupSourceRow } from '../tables/backup-rows.ts';
import type { OperationRow } from '../tables/operation-rows.ts';
import type { Tx } from '../tx.ts';
import { type Migration, rowWrites } from './migration.ts';

/** What the history shows of an operation's result. */
interface Outcome {
  readonly Errors: readonly string[];
  readonly PauseMs: number;
}

/** The kind of operation for each old one, which decides who may read it. */
const operationKinds: Readonly<Record<string, string>> = {
  backup: 'backup-run',
  verify: 'backup-verify',
  restore: 'volume-restore',
  move: 'volume-move',
};

/** Moves the history of backups to `operations`. An unfinished one fails, and releases its volumes. */
export const backupHistory: Migration = {
  name: 'backup history',
  pending: (state) =>
    rowWrites(
      state,
      'backupOperations',
      () => true,
      (tx, old) => {
        tx.put('operations', asOperation(isOperationOpen(old) ? interrupt(tx, old) : old, tx.index));
        tx.delete('backupOperations', old.ID);
      },
    ),
};

/** Releases the volumes of an unfinished operation, and returns it as a failed one. */
function interrupt(tx: Tx, old: BackupOperation): BackupOperation {
  const held = (old.VolumeIDs ?? [])
    .flatMap((id) => tx.get('backupSources', id) ?? [])
    .filter((row) => volumeState(row).heldBy === old.ID);
  const replaced = held.filter((row) => mayBeReplaced(tx, row, old));
  for (const row of held) {
    const isDump = row.Backups.some(({ ID, Mode }) => ID === old.Backup && Mode === 'dump');
    updateBackupSource(tx, row, {
      HeldBy: '',
      ...(isDump && replaced.includes(row) && { AwaitsDump: true }),
    });
  }

  const doubt = replaced.length > 0 ? ', and may already have replaced the data' : '';
  const Errors = [`it was interrupted by the upgrade of the leader${doubt}: start it again`];
  return { ...old, Status: 'failed', Errors, Ended: old.Created };
}

/** A kept copy without a path was recorded just before the node was told to replace the data. */
const mayBeReplaced = (tx: Tx, row: BackupSourceRow, old: BackupOperation): boolean =>
  volumeNodeId(tx, row) === old.NodeID && row.Copies.some(({ Pending, Path }) => !Pending && Path === '');

function asOperation(old: BackupOperation, index: number): OperationRow<unknown, Outcome> {
  const { ID, Kind, Namespace, VolumeIDs, Subject, NodeID, NodeName, Backup, Scheduled } = old;
  const Errors = old.Errors ?? [];
  return {
    ID,
    Kind: Kind === 'backup' && Scheduled ? 'backup' : (operationKinds[Kind] ?? Kind),
    Namespace,
    Description: backupOperationText(old),
    Starter: null,
    StartedBy: '',
    Status: old.Status,
    Steps: [],
    Position: 0,
    Cancelable: false,
    Error: Errors[0] ?? '',
    UndoError: '',
    Log: [],
    Created: old.Created,
    Ended: old.Ended,
    Args: { Listing: { Kind, Namespace, VolumeIDs, Subject, NodeID, NodeName, Backup, Scheduled } },
    Data: { Errors, PauseMs: old.Pause / 1e6 },
    Locks: [],
    Sequence: 0,
    Resumptions: 0,
    IsCanceled: false,
    CreateIndex: index,
    ModifyIndex: index,
  };
}
