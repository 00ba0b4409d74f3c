// SPDX-License-Identifier: MPL-2.0
// The writes with which endpoints and the leader's duties start operations on backups and volumes.

import type { Backup_Run, Operation } from '@serai/api';
import { must } from '#base';
import type { StateReader, Tx } from '#state';
import type { Reply } from '../core/endpoint.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import type { BackupContext } from './context.ts';
import { asBackupOperation } from './operation.ts';

/** The response to a request that starts an operation. */
export type Started = Reply<typeof Backup_Run>;

/** Stores a new operation, and returns it as an RPC response. */
export async function queueOperation<T>(
  context: BackupContext,
  start: (tx: Tx, stamp: Stamp) => T,
): Promise<{ readonly Operation: T; readonly Index: number }> {
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('queue backup operation', (tx) => start(tx, stamp()));
  return { Operation: result, Index: index };
}

/** Stores a new operation, and returns it in the form that `serai backup list` shows. */
export const startListed = (
  context: BackupContext,
  start: (tx: Tx, stamp: Stamp) => Operation,
): Promise<Started> =>
  queueOperation(context, (tx, stamp) =>
    asBackupOperation(must(tx.get('operations', start(tx, stamp).ID), 'operation')),
  );

/** Writes only if a condition holds, both before and in the transaction. */
export async function writeIf(
  context: BackupContext,
  condition: (state: StateReader, nowMs: number) => boolean,
  write: (tx: Tx, stamp: Stamp) => unknown,
): Promise<void> {
  const { store, clock, writes } = context;
  const nowMs = clock.nowMs();
  if (!condition(store.snapshot(), nowMs)) return;
  const stamp = stampFor(context);
  await writes.write('schedule backup', (tx) => {
    if (condition(tx, nowMs)) write(tx, stamp());
  });
}
