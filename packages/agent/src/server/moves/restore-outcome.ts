// SPDX-License-Identifier: MPL-2.0
// What follows a restore: the record of its success, or after a failed load the return to the data that it replaced.

import { isOperationOpen, type Operation } from '@serai/api';
import { AppError } from '#base';
import { type OperationRow, type Tx, updateBackupSource, updateOperation } from '#state';
import type { Stamp } from '../core/stamp.ts';
import { keeperOf } from '../volumes/replicas/replica-set.ts';
import { labelOf, type Source, sourceOf, storedSources } from '../volumes/sources.ts';
import { awaitReady } from './await-ready.ts';
import { type Relocation, type RelocationArgs, type RelocationRun, volumeRow } from './transfer.ts';

type StartRestore = (
  tx: Tx,
  request: { readonly sources: readonly Source[]; readonly wanted: string; readonly backup: string },
  stamp: Stamp,
) => Operation;

/** Records that a backup has restored. A kept copy, or a dump that is not loaded yet, proves nothing. */
export function recordRestore(
  tx: Tx,
  { Args, Data, Created, Ended }: OperationRow<RelocationArgs, Relocation>,
): void {
  const { Backup, VolumeIDs } = Args.Listing;
  const Duration = Math.max(0, Date.parse(Ended) - Math.round(Data.BeganMs ?? Date.parse(Created))) * 1e6;
  const LastRestore = { Backup, Time: Ended, Duration, IsRehearsal: false };
  for (const { row } of storedSources(tx, VolumeIDs ?? [])) {
    const at = row.Backups.findIndex(({ ID }) => ID === Backup);
    if (row.AwaitsDump || at < 0) continue;
    updateBackupSource(tx, keeperOf(tx, row), ({ RehearsedMs = 0 }) => {
      const wasNewerRehearsed = row.Backups.slice(0, at).some(({ Time }) => Date.parse(Time) <= RehearsedMs);
      return { LastRestore, ...(!wasNewerRehearsed && { RehearsalError: '', RehearsalObstacle: '' }) };
    });
  }
}

/** Restores the kept copy of a volume that was emptied for a dump in vain. @throws AppError if that fails too */
export async function returnToReplacedData(run: RelocationRun, start: StartRestore): Promise<void> {
  const { Phase, Transfers: [transfer] = [] } = run.stored().Data;
  if (
    Phase !== 'switched' ||
    !transfer?.LoadsDump ||
    transfer.AwaitedDump ||
    transfer.Replaces !== transfer.ID
  )
    return;
  const row = volumeRow(run.context.store.snapshot(), transfer.ID);
  const { CopyID, NodeID } = transfer;

  if (!run.stored().Data.ReturnID) {
    const copy = row.Copies.find(({ ID }) => ID === CopyID);
    if (!row.AwaitsDump || !copy) return;
    // All members would be rebuilt from a standby, which may lack the latest writes.
    if (row.ReplicaOf && copy.Member !== 'primary') return;
    await run.save((tx, stamp) => {
      updateOperation(tx, run.id, { Locks: [], TakesVolumes: [] });
      return {
        ReturnID: start(tx, { sources: [sourceOf(tx, row)], wanted: NodeID, backup: CopyID }, stamp).ID,
      };
    });
  }

  const { ReturnID = '' } = run.stored().Data;
  await run.log(`The dump was not loaded, so ${labelOf(row)} returns to its data from before`);
  const { ended } = await run.until((state, watch) => {
    watch.table('operations');
    const found = state.get('operations', ReturnID);
    return !(found && isOperationOpen(found)) && { ended: found };
  });
  if (ended?.Status !== 'succeeded')
    throw new AppError(
      'unavailable',
      `the data from before was not put back (${ended?.Error}): run "serai volume restore -namespace=${row.Namespace} -backup=${CopyID.slice(0, 8)} ${row.ID.slice(0, 8)}"`,
    );

  await run.log(`The data from before is back in ${labelOf(row)}`);
  if (run.args.AwaitsServices) await awaitReady(run);
}
