// SPDX-License-Identifier: MPL-2.0
// State operations of backups.

import type { Allocation, BackupOperation } from '@serai/api';
import { AppError } from '#base';
import { allocVolumeUses, backupBlockOf, isUseOf, type VolumeUse } from '#model';
import type { StateReader } from '../reader.ts';
import { type BackupSettingsRow, type BackupSourceRow, backupSettingsKey } from '../tables/backup-rows.ts';
import type { Tx } from '../tx.ts';
import { AllocWriter } from './alloc/alloc-writer.ts';

/** Maximum number of unfinished backups, verifications, restores and moves of one namespace. More are rejected. */
const maxOpenBackupOperations = 16;
/** Maximum number of finished backup operations that are kept per namespace. The oldest are deleted. */
const maxFinishedBackupOperations = 32;

/** Returns the backup settings, or undefined if the cluster has no backup target. */
export const backupSettings = (state: StateReader): BackupSettingsRow | undefined =>
  state.get('backupSettings', backupSettingsKey);

/** Changes the backup settings, if there are any. */
export function updateBackupSettings(tx: Tx, change: Partial<BackupSettingsRow>): void {
  const settings = backupSettings(tx);
  if (settings) tx.put('backupSettings', { ...settings, ...change, ModifyIndex: tx.index });
}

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
    Pinned: false,
    AwaitsDump: false,
    ModifyIndex: 0,
  };
}

/** Changes the stored row of a backup source. If there is none, the change applies to `source`. */
export function updateBackupSource(
  tx: Tx,
  source: BackupSourceRow,
  change: (row: BackupSourceRow) => Partial<BackupSourceRow>,
): void {
  const row = tx.get('backupSources', source.ID) ?? source;
  tx.put('backupSources', { ...row, ...change(row), ModifyIndex: tx.index });
}

/** Returns the node that has a volume, or '' if it is gone. A job waits for a pinned volume, so that one is not given up. */
export function volumeNodeId(state: StateReader, row: BackupSourceRow): string {
  if (row.Kind !== 'host') return row.Pinned || state.node(row.NodeID) ? row.NodeID : '';
  const volume = state.hostVolume(row.ID);
  return volume?.Namespace === row.Namespace ? volume.NodeID : '';
}

/** Returns the volumes that a task's use may mean, if the task has the commands that dump and load them. */
export const dumpedVolumes = (state: StateReader, namespace: string, use: VolumeUse): BackupSourceRow[] =>
  backupBlockOf(use)?.Mode === 'dump'
    ? state.volumeRecords(namespace, use.name).filter((row) => isUseOf(use, row))
    : [];

/** Returns an allocation that lists the tasks whose dump is not loaded. Its node and the servers keep traffic from it. */
export function withAwaitedDumps(state: StateReader, alloc: Allocation): Allocation {
  if (!alloc.DesiredTransition.AwaitsDump && state.count('backupSources') === 0) return alloc;
  const AwaitsDump = allocVolumeUses(alloc)
    .filter((use) =>
      dumpedVolumes(state, alloc.Namespace, use).some(
        (row) => row.AwaitsDump && volumeNodeId(state, row) === alloc.NodeID,
      ),
    )
    .map(({ task }) => task.Name);
  const { AwaitsDump: before, ...rest } = alloc.DesiredTransition;
  if (AwaitsDump.length > 0) return { ...alloc, DesiredTransition: { ...rest, AwaitsDump } };
  return before ? { ...alloc, DesiredTransition: rest } : alloc;
}

/** Records that a volume no longer lacks its dump, so that its allocations get traffic. */
export function endDumpWait(tx: Tx, sourceId: string, nowNs: number): void {
  const row = tx.get('backupSources', sourceId);
  if (!row?.AwaitsDump) return;
  updateBackupSource(tx, row, () => ({ AwaitsDump: false }));
  const writer = new AllocWriter(tx, nowNs);
  for (const alloc of tx.allocsByNode(volumeNodeId(tx, row)))
    if (alloc.DesiredTransition.AwaitsDump)
      writer.put(alloc, withAwaitedDumps(tx, alloc), { byServer: true });
  writer.finish();
}

/** Takes a volume's backups from its deleted namespace, so that a later one of that name can't restore them. */
export function disownBackupSource(tx: Tx, source: BackupSourceRow): void {
  updateBackupSource(tx, source, () => ({ Namespace: '(deleted)', NodeID: '', Pinned: false }));
}

/** Returns the backup operations that are queued or running. */
export const openBackupOperations = (state: StateReader): readonly BackupOperation[] =>
  state.byIndex('backupOperations', 'open', 'yes');

/** Throws if a volume is being moved or restored. @throws AppError `conflict` */
export function requireSettledVolume(
  state: StateReader,
  { ID, Name }: { readonly ID: string; readonly Name: string },
): void {
  const other = openBackupOperations(state).find(
    ({ Kind, VolumeIDs }) => (Kind === 'move' || Kind === 'restore') && VolumeIDs?.includes(ID),
  );
  if (other)
    throw new AppError(
      'conflict',
      `volume ${Name} is being ${other.Kind === 'move' ? 'moved' : 'restored'}: wait until "serai backup list" shows that this has ended`,
    );
}

/** Queues a backup operation, and drops the oldest finished ones of its namespace. @throws AppError `limit` */
export function queueBackupOperation(tx: Tx, operation: BackupOperation): void {
  const same = tx.byIndex('backupOperations', 'namespace', `/${operation.Namespace}`);
  const open = new Set(openBackupOperations(tx).map(({ ID }) => ID));
  const finished = same.filter(({ ID }) => !open.has(ID));
  if (same.length - finished.length >= maxOpenBackupOperations)
    throw new AppError(
      'limit',
      `${maxOpenBackupOperations} backups, restores or moves are unfinished: wait for them to end`,
    );
  const newestFirst = finished.toSorted((a, b) => Date.parse(b.Ended) - Date.parse(a.Ended));
  for (const { ID } of newestFirst.slice(maxFinishedBackupOperations)) tx.delete('backupOperations', ID);
  tx.put('backupOperations', operation);
}
