// SPDX-License-Identifier: MPL-2.0
// With a node of Serai 0.4.0, a move or restore passed all data in one stream, and kept nothing that could be resumed.

import { isOperationOpen } from '@serai/api';
import { volumeState } from '#model';
import { updateOperation } from '../operations/operation-queue.ts';
import { updateBackupSource } from '../operations/volumes/volume-record.ts';
import type { OperationRow } from '../tables/operation-rows.ts';
import type { Tx } from '../tx.ts';
import { type Migration, rowWrites } from './migration.ts';

interface Progress {
  readonly HasStages?: boolean;
  readonly Phase?: string;
}

/** Fails such an operation and releases its volumes, unless it has switched to the new data already. */
export const streamedMoves: Migration = {
  name: 'streamed moves',
  pending: (state) => rowWrites(state, 'operations', isUnfinished, fail),
};

function isUnfinished(row: OperationRow): boolean {
  const { HasStages, Phase } = (row.Data ?? {}) as Progress;
  return isOperationOpen(row) && HasStages === false && Phase !== 'switched';
}

function fail(tx: Tx, { ID, Data, Created }: OperationRow): void {
  for (const row of [...tx.list('backupSources')]) {
    const { heldBy, files } = volumeState(row);
    if (heldBy === ID && files === 'usable') updateBackupSource(tx, row, { HeldBy: '' });
  }

  const hasBegun = (Data as Progress).Phase === 'committing';
  const doubt = hasBegun ? ', and may already have replaced the data or created the volume' : '';
  const message = `it was interrupted by the upgrade of the leader${doubt}: start it again`;
  updateOperation(tx, ID, { Status: 'failed', Error: message, Cancelable: false, Ended: Created });
}
