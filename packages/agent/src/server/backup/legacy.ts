// SPDX-License-Identifier: MPL-2.0
// Takes over the operations that a leader of 0.4.0 has left unfinished, and the holds of those that are gone.

import type { BackupOperation } from '@serai/api';
import { volumeState } from '#model';
import { type Tx, updateBackupSource } from '#state';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { releaseVolumes, vanishedHolders } from '../volumes/holds.ts';
import { storedSources } from '../volumes/sources.ts';
import type { BackupContext } from './context.ts';
import { startRequested } from './requested.ts';

/** Restarts the unfinished backups of 0.4.0, fails its moves and restores, and releases holds that have no owner. */
export async function adoptLegacyOperations(context: BackupContext): Promise<void> {
  const isRelocation = ({ Kind }: BackupOperation): boolean => Kind === 'move' || Kind === 'restore';
  const open = context.store.snapshot().byIndex('backupOperations', 'open', 'yes');
  // Restores first, so that no backup reads a volume that one has emptied.
  for (const old of open.toSorted((a, b) => Number(isRelocation(b)) - Number(isRelocation(a)))) {
    const stamp = stampFor(context);
    await context.writes.write('end backup operation', (tx) => {
      if (isRelocation(old)) return endRelocation(tx, old, stamp());
      tx.delete('backupOperations', old.ID);
      startRequested(tx, { Listing: old, by: null }, { ...stamp(), uuid: () => old.ID });
    });
  }

  for (const id of vanishedHolders(context.store.snapshot())) {
    const stamp = stampFor(context);
    await context.writes.write('release volumes', (tx) => releaseVolumes(tx, id, stamp()));
  }
}

/** Fails a move or restore of 0.4.0, which did not store how far it got, and releases its volumes. */
function endRelocation(tx: Tx, old: BackupOperation, stamp: Stamp): void {
  // A kept copy without a path was recorded just before the node was told to replace the data.
  const replaced = storedSources(tx, old.VolumeIDs ?? []).filter(
    ({ row, nodeId }) =>
      volumeState(row).heldBy === old.ID &&
      nodeId === old.NodeID &&
      row.Copies.some(({ Pending, Path }) => !Pending && Path === ''),
  );
  for (const { row } of replaced)
    if (row.Backups.find(({ ID }) => ID === old.Backup)?.Mode === 'dump')
      updateBackupSource(tx, row, { AwaitsDump: true });
  releaseVolumes(tx, old.ID, stamp);

  const doubt = replaced.length > 0 ? ', and may already have replaced the data' : '';
  const Errors = [`it was interrupted by the upgrade of the leader${doubt}: start it again`];
  tx.put('backupOperations', { ...old, Status: 'failed', Errors, Ended: stamp.nowIso });
}
