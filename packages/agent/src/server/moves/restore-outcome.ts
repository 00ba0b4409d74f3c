// SPDX-License-Identifier: MPL-2.0
// What follows a restore: the record of its success, or the rollback after a failed load.

import { isOperationOpen, type Operation } from '@serai/api';
import { AppError } from '#base';
import { deferredDump, lacksDump } from '#model';
import {
  type BackupSourceRow,
  cancelOperation,
  type OperationRow,
  openOperations,
  type Tx,
  updateBackupSource,
  updateOperation,
} from '#state';
import { isConnectionLost } from '../backup/node-order.ts';
import { endsRehearsalError } from '../backup/rehearsal.ts';
import type { Stamp } from '../core/stamp.ts';
import { backupOwnerOf } from '../volumes/replicas/replica-set.ts';
import { labelOf, type Source, sourceOf, storedSources } from '../volumes/sources.ts';
import { awaitReady } from './await-ready.ts';
import { cleanUpCopy } from './kept-copies.ts';
import { ownFiles, type Relocation, type RelocationArgs, type RelocationRun, volumeRow } from './transfer.ts';

type StartRestore = (
  tx: Tx,
  request: { readonly sources: readonly Source[]; readonly wanted: string; readonly backup: string },
  stamp: Stamp,
) => Operation;

/** Records a successful restore as proof that the backup works. A kept copy or an unloaded dump is no proof. */
export function recordRestore(
  tx: Tx,
  { Args, Data, Created, Ended }: OperationRow<RelocationArgs, Relocation>,
): void {
  const { Backup, VolumeIDs } = Args.Listing;
  const Duration = Math.max(0, Date.parse(Ended) - Math.round(Data.BeganMs ?? Date.parse(Created))) * 1e6;
  const LastRestore = { Backup, Time: Ended, Duration, IsRehearsal: false };
  for (const { row } of storedSources(tx, VolumeIDs ?? [])) {
    const at = row.Backups.findIndex(({ ID }) => ID === Backup);
    const restored = row.Backups[at];
    if (lacksDump(row) || !restored) continue;

    const owner = sourceOf(tx, backupOwnerOf(tx, row));
    const { RehearsedMs = 0 } = owner.row;
    const wasNewerRehearsed = row.Backups.slice(0, at).some(({ Time }) => Date.parse(Time) <= RehearsedMs);
    const isProof = !wasNewerRehearsed && endsRehearsalError(owner, restored);
    updateBackupSource(tx, owner.row, {
      LastRestore,
      ...(isProof && { RehearsalError: '', RehearsalObstacle: '' }),
    });
  }
}

/** Begins the lock that the restores of one seed share. */
export const seedLockPrefix = 'seed/';

/** After a restore that did not succeed, cancels the later ones of the same seed, which copies one job's volumes to another. */
export function cancelRestOfSeed(tx: Tx, ended: OperationRow): void {
  const lock = ended.Locks.find((each) => each.startsWith(seedLockPrefix));
  for (const { ID, Sequence } of lock ? openOperations(tx, lock) : [])
    if (Sequence > ended.Sequence) cancelOperation(tx, ID, `the ${ended.Description} did not succeed`);
}

/** Rolls a volume back to its previous data after its dump has failed to load. @throws AppError if that fails too */
export async function rollBackFailedLoad(run: RelocationRun, start: StartRestore): Promise<void> {
  const { Phase, Transfers: [transfer] = [] } = run.stored().Data;
  if (Phase !== 'switched' || !transfer?.LoadsDump) return;
  const row = volumeRow(run.context.store.snapshot(), transfer.ID);
  const rollbackError = (why = ''): AppError => {
    const { CopyID = ownFiles } = row.ReturnsTo ?? {};
    const advice =
      CopyID === ownFiles
        ? 'restore another backup'
        : `run "serai volume restore -namespace=${row.Namespace} -backup=${CopyID.slice(0, 8)} ${row.ID.slice(0, 8)}"`;
    return new AppError('unavailable', `the data from before was not put back (${why}): ${advice}`);
  };

  if (!run.stored().Data.ReturnID)
    await startRollback(run, row, start).catch((error: unknown) => {
      run.signal.throwIfAborted();
      throw isConnectionLost(error) ? error : rollbackError(AppError.from(error).message);
    });
  const { ReturnID } = run.stored().Data;
  if (!ReturnID) return;

  await run.log(`The dump was not loaded, so ${labelOf(row)} returns to its data from before`);
  const { ended } = await run.until((state, watch) => {
    watch.table('operations');
    const found = state.get('operations', ReturnID);
    return !(found && isOperationOpen(found)) && { ended: found };
  });
  if (ended?.Status !== 'succeeded') throw rollbackError(ended?.Error);

  await run.log(`The data from before is back in ${labelOf(row)}`);
  if (run.args.AwaitsServices) await awaitReady(run);
}

/** Starts the restore of a volume's previous data, unless there is none or the servers will retry the dump. */
async function startRollback(run: RelocationRun, row: BackupSourceRow, start: StartRestore): Promise<void> {
  if (!lacksDump(row) || !row.ReturnsTo || deferredDump(row)) return;
  const { VolumeID, CopyID } = row.ReturnsTo;
  const copy = row.Copies.find(({ ID }) => ID === CopyID);
  if (!copy && CopyID !== ownFiles) return;
  if (copy?.Pending) await cleanUpCopy(run, row, copy);

  await run.save((tx, stamp) => {
    updateOperation(tx, run.id, { Locks: [], TakesVolumes: [] });
    // Outdated members stay stopped without this operation's hold, which would keep the rollback from taking them.
    if (!copy) updateBackupSource(tx, volumeRow(tx, VolumeID), { HeldBy: '' });
    const UndoneLoad = { Backup: run.args.Listing.Backup, Error: run.stored().Error, Index: tx.index };
    if (run.args.IsDeferred) updateBackupSource(tx, row, { UndoneLoad });

    const source = sourceOf(tx, volumeRow(tx, VolumeID));
    const wanted = copy?.NodeID ?? source.nodeId;
    return { ReturnID: start(tx, { sources: [source], wanted, backup: CopyID }, stamp).ID };
  });
}
