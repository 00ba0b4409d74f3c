// SPDX-License-Identifier: MPL-2.0
// Backups and their checks bypass a move for as long as that waits for a project's operation.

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

/** A place in the operation queue before all others, including the load of a deferred dump at 0. */
const aheadOfAll = -1;

/** Whether an operation is a move that is queued behind a project's operation. */
export const isWaitingMove = (state: StateReader, row: OperationRow): boolean =>
  row.Kind === 'volume-move' && volumeBlockerOf(state, row) !== undefined;

const conflictsOf = (state: StateReader, row: OperationRow): OperationRow[] =>
  openOperations(state).filter((other) => other.ID !== row.ID && sharesLock(row, other));

/** Returns an operation that a backup or check of these volumes must wait for. */
export const backupBlocker = (
  state: StateReader,
  rows: readonly BackupSourceRow[],
): OperationRow | undefined =>
  rows.flatMap(({ ID }) => openOperations(state, volumeLock(ID))).find((row) => !isWaitingMove(state, row));

/** Lets a new operation go first if only waiting moves are ahead of it. */
export function bypassWaitingMoves(tx: Tx, started: Operation): Operation {
  const conflicts = conflictsOf(tx, must(tx.get('operations', started.ID), 'operation'));
  if (conflicts.length === 0 || !conflicts.every((row) => isWaitingMove(tx, row))) return started;
  updateOperation(tx, started.ID, { Sequence: aheadOfAll });
  return { ...started, WaitingFor: '' };
}

/** Returns the move that an operation has bypassed, if that move no longer waits for its project. */
export const delayedMove = (state: StateReader, row: OperationRow): OperationRow | undefined =>
  row.Sequence === aheadOfAll
    ? conflictsOf(state, row).find(
        (other) => other.Kind === 'volume-move' && !other.IsCanceled && !isWaitingMove(state, other),
      )
    : undefined;
