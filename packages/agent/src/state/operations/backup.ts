// SPDX-License-Identifier: MPL-2.0
// State operations of backups.

import type { Allocation } from '@serai/api';
import { AppError } from '#base';
import { allocVolumeUses, canLoadDump, isUseOf, lacksDump, type VolumeUse } from '#model';
import type { StateReader } from '../reader.ts';
import { type BackupSettingsRow, type BackupSourceRow, backupSettingsKey } from '../tables/backup-rows.ts';
import type { OperationRow } from '../tables/operation-rows.ts';
import type { Tx } from '../tx.ts';
import { AllocWriter } from './alloc/alloc-writer.ts';
import { openOperations, volumeBlockerOf } from './operation-queue.ts';
import { requireNoDeletion } from './volumes/host-volume.ts';
import { updateBackupSource } from './volumes/volume-record.ts';

/** Returns the backup settings, or undefined if the cluster has no backup target. */
export const backupSettings = (state: StateReader): BackupSettingsRow | undefined =>
  state.get('backupSettings', backupSettingsKey);

/** Whether the cluster is a trial restore, which never writes to its backup target. */
export const isTrialCluster = (state: StateReader): boolean => backupSettings(state)?.Epoch === 0;

/** Whether this is a trial restore that must not call outside services with its source cluster's credentials. */
export const isMutedCluster = (state: StateReader): boolean =>
  isTrialCluster(state) && backupSettings(state)?.IsMuted === true;

/** Whether a cluster that was restored from this one's backups has taken over their target. */
export const isSupersededCluster = (state: StateReader): boolean =>
  Boolean(backupSettings(state)?.SupersededMs);

/** Changes the backup settings, if there are any. */
export function updateBackupSettings(tx: Tx, change: Partial<BackupSettingsRow>): void {
  const settings = backupSettings(tx);
  if (settings) tx.put('backupSettings', { ...settings, ...change, ModifyIndex: tx.index });
}

/** Returns the node that has a volume, or '' if it was deleted, or lost without a backup or a job that waits for it. */
export function volumeNodeId(state: StateReader, row: BackupSourceRow): string {
  if (row.Kind !== 'host')
    return row.Generation > 0 || row.Backups.length > 0 || state.node(row.NodeID) ? row.NodeID : '';
  const volume = state.hostVolume(row.ID);
  return volume?.Namespace === row.Namespace ? volume.NodeID : '';
}

/** Returns the records of the volume that a task uses, if the task can load a dump into it. */
export const dumpedVolumes = (state: StateReader, namespace: string, use: VolumeUse): BackupSourceRow[] =>
  state.volumeRecords(namespace, use.name).filter((row) => isUseOf(use, row) && canLoadDump(use, row));

/** Returns the allocation with a list of its tasks whose dump is not loaded, which keeps traffic from it. */
export function withAwaitedDumps(state: StateReader, alloc: Allocation): Allocation {
  if (!alloc.DesiredTransition.AwaitsDump && state.count('backupSources') === 0) return alloc;

  const tasks = allocVolumeUses(alloc)
    .filter((use) =>
      dumpedVolumes(state, alloc.Namespace, use).some(
        (row) => lacksDump(row) && volumeNodeId(state, row) === alloc.NodeID,
      ),
    )
    .map(({ task }) => task.Name);

  const { AwaitsDump: before, ...rest } = alloc.DesiredTransition;
  if (tasks.length > 0) return { ...alloc, DesiredTransition: { ...rest, AwaitsDump: tasks } };
  return before ? { ...alloc, DesiredTransition: rest } : alloc;
}

/** Records that a volume no longer lacks its dump, so that its allocations get traffic. */
export function endDumpWait(tx: Tx, sourceId: string, nowNs: number): void {
  const row = tx.get('backupSources', sourceId);
  if (!row || !lacksDump(row)) return;
  updateBackupSource(tx, row, { AwaitsDump: false });

  const writer = new AllocWriter(tx, nowNs);
  for (const alloc of tx.allocsByNode(volumeNodeId(tx, row)))
    if (alloc.DesiredTransition.AwaitsDump)
      writer.put(alloc, withAwaitedDumps(tx, alloc), { byServer: true });
  writer.finish();
}

/** Takes a volume's backups from its deleted namespace, so that a later one of that name can't restore them. */
export function disownBackupSource(tx: Tx, source: BackupSourceRow): void {
  updateBackupSource(tx, source, { Namespace: '(deleted)', NodeID: '', Generation: 0 });
}

/** Returns the lock of the operations on a volume and its repository, or on the state's repository. */
export const volumeLock = (id: string): string => `volume/${id}`;

/** Returns the unfinished moves and restores of a volume. */
export const relocationsOf = (state: StateReader, id: string): OperationRow[] =>
  openOperations(state, volumeLock(id)).filter(
    ({ Kind }) => Kind === 'volume-move' || Kind === 'volume-restore',
  );

/** Returns the move or restore of a volume, unless it still waits for a project and so has planned nothing. */
export const activeRelocation = (state: StateReader, id: string): OperationRow | undefined =>
  relocationsOf(state, id).find((row) => !volumeBlockerOf(state, row));

/** Throws if a volume is being moved or restored. @throws AppError `conflict` */
export function requireNoRelocation(
  state: StateReader,
  { ID, Name }: { readonly ID: string; readonly Name: string },
  other = activeRelocation(state, ID),
): void {
  if (other)
    throw new AppError(
      'conflict',
      `volume ${Name} is being ${other.Kind === 'volume-move' ? 'moved' : 'restored'}: wait until "serai backup list" shows that this has ended, or run "serai operation cancel -namespace=${other.Namespace} ${other.ID.slice(0, 8)}"`,
    );
}

/** Throws if a volume is being moved, restored or deleted. @throws AppError `conflict` */
export function requireSettledVolume(
  state: StateReader,
  volume: { readonly ID: string; readonly Name: string },
  other?: OperationRow,
): void {
  requireNoDeletion(state, volume.ID);
  requireNoRelocation(state, volume, other);
}
