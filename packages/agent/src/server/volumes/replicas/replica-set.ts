// SPDX-License-Identifier: MPL-2.0
// The members of a replicated volume, as their records say. One series of backups covers them all. Pure.

import { hostVolumeStates } from '@serai/api';
import { allocIndex, hasIncompleteFiles, hasOutdatedFiles } from '#model';
import { type BackupSourceRow, type RecordedBackup, type StateReader, volumeNodeId } from '#state';

/** Returns the existing members of the replicated volume that a volume belongs to, by index. Any other has none. */
export function membersOf(
  state: StateReader,
  { Namespace, Name, ReplicaOf }: BackupSourceRow,
): BackupSourceRow[] {
  if (!ReplicaOf) return [];
  const prefix = Name.slice(0, Name.lastIndexOf('[') + 1);
  return state
    .hostVolumesOf(Namespace)
    .filter((volume) => volume.Name.startsWith(prefix) && volume.State !== hostVolumeStates.pending)
    .flatMap(({ ID }) => state.get('backupSources', ID) ?? [])
    .filter((row) => row.ReplicaOf)
    .sort((a, b) => allocIndex(a.Name) - allocIndex(b.Name));
}

/** Returns the other members of the replicated volume that this one belongs to. */
export const siblingsOf = (state: StateReader, row: BackupSourceRow): BackupSourceRow[] =>
  membersOf(state, row).filter(({ ID }) => ID !== row.ID);

/** Returns the record that gets a volume's next backup: its own, or that of a replicated volume's first member. */
export const backupOwnerOf = (state: StateReader, row: BackupSourceRow): BackupSourceRow =>
  (state.hostVolume(row.ID) && membersOf(state, row)[0]) || row;

/** Returns the backups of a volume and of the other members, newest first. */
export function backupsOf(state: StateReader, row: BackupSourceRow): readonly RecordedBackup[] {
  if (!row.ReplicaOf) return row.Backups;
  return [row, ...siblingsOf(state, row)]
    .flatMap(({ Backups }) => Backups)
    .sort((a, b) => Date.parse(b.Time) - Date.parse(a.Time));
}

/** Returns the member that has the backup or kept copy with this ID prefix, or with '' the newest backup. By default, it is `row`. */
export function memberWithBackup(state: StateReader, row: BackupSourceRow, wanted: string): BackupSourceRow {
  const backup = backupsOf(state, row).find(({ ID }) => ID.startsWith(wanted));
  const hasWanted = ({ Backups, Copies }: BackupSourceRow): boolean =>
    backup
      ? Backups.some(({ ID }) => ID === backup.ID)
      : wanted !== '' && Copies.some(({ ID }) => ID.startsWith(wanted));
  return siblingsOf(state, row).find(hasWanted) ?? row;
}

/** Whether a member must start again without data, because a restore has outdated it or its machine was removed. */
export function awaitsRebuild(state: StateReader, row: BackupSourceRow): boolean {
  const nodeId = row.ReplicaOf ? volumeNodeId(state, row) : '';
  return nodeId !== '' && (hasOutdatedFiles(row) || !state.node(nodeId));
}

/** Whether a member has its group's data, on a machine of the cluster. */
export const isIntact = (state: StateReader, row: BackupSourceRow): boolean =>
  row.HasData === true && !hasIncompleteFiles(row) && !awaitsRebuild(state, row);

/** Whether another member has the data that this one could copy. */
export const hasIntactSibling = (state: StateReader, row: BackupSourceRow): boolean =>
  siblingsOf(state, row).some((other) => isIntact(state, other));
