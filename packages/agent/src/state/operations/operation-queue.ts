// SPDX-License-Identifier: MPL-2.0
// The stored operations: their order, their cancellation and their limits.

import { isOperationOpen, isOperationSettled } from '@serai/api';
import { AppError } from '#base';
import type { StateReader } from '../reader.ts';
import type { OperationRow } from '../tables/operation-rows.ts';
import type { Tx } from '../tx.ts';

/** Maximum number of unfinished operations of one kind in a namespace. Another is rejected. */
const maxOpenOperations = 64;
/** Maximum number of stored operations of one kind in a namespace, with those that need a person. Another is rejected. */
const maxStoredOperations = 2_000;
/** Maximum number of finished operations that are kept for each kind and namespace. */
const maxFinishedOperations = 100;
/** Maximum size in bytes of an operation's arguments, which each of its writes stores again. */
const maxOperationArgumentBytes = 262_144;

/** Returns the unfinished operations in the order of their arrival, or only those that lock one object. */
export const openOperations = (state: StateReader, lock?: string): readonly OperationRow[] =>
  state
    .byIndex('operations', 'open', 'yes')
    .filter(({ Locks }) => lock === undefined || Locks.includes(lock))
    .toSorted((a, b) => a.Sequence - b.Sequence);

/** Returns the operations of a namespace, or with '' those of the cluster as a whole. */
export const operationsOf = (state: StateReader, namespace: string): readonly OperationRow[] =>
  state.byIndex('operations', 'namespace', `/${namespace}`);

/** Returns the latest operation of the whole cluster that locks an object, unless it was canceled. */
export const latestOperation = (state: StateReader, lock: string): OperationRow | undefined =>
  operationsOf(state, '')
    .filter(({ Locks, IsCanceled }) => Locks.includes(lock) && !IsCanceled)
    .sort(
      (a, b) =>
        Number(Boolean(b.FinishWith)) - Number(Boolean(a.FinishWith)) || b.ModifyIndex - a.ModifyIndex,
    )[0];

/** Whether an operation takes access away, and is under way or has failed without being repeated or resolved. */
export const isUnfinishedLockout = ({ FinishWith, Status }: OperationRow): boolean =>
  Boolean(FinishWith) && Status !== 'succeeded';

/** Whether an operation is on a Compose project. Whoever may read its job may then read all of its record. */
export const isProjectOperation = ({ Kind }: OperationRow): boolean => Kind.startsWith('project-');

/** Whether two operations work on the same object. */
export const sharesLock = (a: OperationRow, b: OperationRow): boolean =>
  a.Locks.some((lock) => b.Locks.includes(lock));

const relocatesVolumeOf = (relocation: OperationRow, user: OperationRow): boolean =>
  (relocation.TakesVolumes ?? []).some((name) => user.UsesVolumes?.includes(name));

/** Whether one of two operations moves or restores a volume that the other uses. */
export const conflictOnVolume = (a: OperationRow, b: OperationRow): boolean =>
  a.Namespace === b.Namespace && (relocatesVolumeOf(a, b) || relocatesVolumeOf(b, a));

/** Returns the operation that a queued one waits for because one of them relocates a volume that the other uses. */
export const volumeBlockerOf = (state: StateReader, row: OperationRow): OperationRow | undefined =>
  row.Status !== 'queued' || row.Overtakes
    ? undefined
    : openOperations(state).find(
        (other) => (other.Sequence < row.Sequence || other.Overtakes) && conflictOnVolume(row, other),
      );

/** Returns the operation that a queued one must wait for. */
export function blockerOf(state: StateReader, row: OperationRow): OperationRow | undefined {
  if (row.Status !== 'queued') return undefined;
  const open = openOperations(state);
  return (
    open.find((other) => other.Sequence < row.Sequence && sharesLock(row, other)) ??
    open.find(({ Holds }) => Holds?.some((lock) => row.Locks.includes(lock))) ??
    volumeBlockerOf(state, row)
  );
}

/** Queues an operation, and drops the oldest finished ones. */
export function queueOperation(
  tx: Tx,
  given: Omit<OperationRow, 'Sequence' | 'CreateIndex' | 'ModifyIndex'>,
): OperationRow {
  const same = operationsOf(tx, given.Namespace).filter(({ Kind }) => Kind === given.Kind);
  // Those that wait for a person must not keep anyone from being locked out.
  const busy = same.filter((row) => !isOperationSettled(row));
  if (busy.length >= maxOpenOperations || same.length >= maxStoredOperations)
    throw new AppError(
      'limit',
      `${same.filter(isOperationOpen).length} operations of this kind are unfinished: see "serai operation list"`,
    );
  if (Buffer.byteLength(JSON.stringify(given.Args)) > maxOperationArgumentBytes)
    throw new AppError(
      'invalid',
      `the ${given.Description} has more than ${maxOperationArgumentBytes} bytes of arguments`,
    );

  // Those that need attention are dropped last.
  const rank = (row: OperationRow): number => Number(row.UndoError !== '' || isUnfinishedLockout(row));
  const finished = same
    .filter((row) => !isOperationOpen(row))
    .sort((a, b) => rank(b) - rank(a) || b.ModifyIndex - a.ModifyIndex);
  for (const { ID } of finished.slice(maxFinishedOperations - 1)) tx.delete('operations', ID);

  const open = openOperations(tx);
  const row = {
    ...given,
    Sequence: Math.max(0, open.at(-1)?.Sequence ?? 0) + 1,
    CreateIndex: tx.index,
    ModifyIndex: tx.index,
  };
  tx.put('operations', row);
  return row;
}

/** Changes an operation, unless it is gone. */
export function updateOperation(tx: Tx, id: string, change: Partial<OperationRow>): void {
  const row = tx.get('operations', id);
  if (row) tx.put('operations', { ...row, ...change, ModifyIndex: tx.index });
}

/** Has the leader stop an operation and undo it. Returns false if it is too late for that. */
export function cancelOperation(tx: Tx, id: string, reason: string): boolean {
  if (!tx.get('operations', id)?.Cancelable) return false;
  updateOperation(tx, id, { IsCanceled: true, Cancelable: false, Error: reason });
  return true;
}
