// SPDX-License-Identifier: MPL-2.0
// A move that waits for a project's operation lets backups and their checks go first, until it has its turn.

import type { Operation } from '@serai/api';
import { must } from '#base';
import {
  type BackupSourceRow,
  type OperationRow,
  openOperations,
  type StateReader,
  sharesLock,
  type Tx,
  updateOperation,
  volumeBlockerOf,
  volumeLock,
} from '#state';

/** A place in the queue before all others, including the load of a deferred dump at 0. */
const aheadOfAll = -1;

const isWaitingMove = (state: StateReader, row: OperationRow): boolean =>
  row.Kind === 'volume-move' && volumeBlockerOf(state, row) !== undefined;

const rivalsOf = (state: StateReader, row: OperationRow): OperationRow[] =>
  openOperations(state).filter((other) => other.ID !== row.ID && sharesLock(row, other));

/** Returns an operation that a backup or check of these must wait for. */
export const backupBlocker = (
  state: StateReader,
  rows: readonly BackupSourceRow[],
): OperationRow | undefined =>
  rows.flatMap(({ ID }) => openOperations(state, volumeLock(ID))).find((row) => !isWaitingMove(state, row));

/** Lets a new operation go first if only waiting moves are ahead of it. */
export function passWaitingMoves(tx: Tx, started: Operation): Operation {
  const rivals = rivalsOf(tx, must(tx.get('operations', started.ID), 'operation'));
  if (rivals.length === 0 || !rivals.every((row) => isWaitingMove(tx, row))) return started;
  updateOperation(tx, started.ID, { Sequence: aheadOfAll });
  return { ...started, WaitingFor: '' };
}

/** Returns the move that an operation has passed, once that has its turn. */
export const delayedMove = (state: StateReader, row: OperationRow): OperationRow | undefined =>
  row.Sequence === aheadOfAll
    ? rivalsOf(state, row).find(
        (other) => other.Kind === 'volume-move' && !other.IsCanceled && !isWaitingMove(state, other),
      )
    : undefined;
