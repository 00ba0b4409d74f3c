// SPDX-License-Identifier: MPL-2.0
// Tells a failure that its command has reported from one that nobody was following.

import type { OperationRow, Tx } from '#state';
import type { Principal } from '../authz/principal.ts';
import type { CoreContext } from '../core/context.ts';
import { callerName } from './start.ts';

/** Milliseconds within which a command that follows an operation reads its failure. Then the failure is an issue. */
export const unseenFailureMs = 15_000;

/** Whether an operation has failed without its starter's knowledge. */
export const isUnseenFailure = ({ Status, IsUnseen }: OperationRow): boolean =>
  Status === 'failed' && IsUnseen === true;

/** Marks a recent failure as seen if the caller that reads it has started the operation, so that it raises no issue. */
export async function noteReader(context: CoreContext, id: string, caller: Principal): Promise<void> {
  const row = context.store.snapshot().get('operations', id);
  if (!row || !isUnseenFailure(row) || row.StartedBy !== callerName(caller)) return;
  if (context.clock.nowMs() - Date.parse(row.Ended) >= unseenFailureMs) return;
  await context.writes
    .write('note operation reader', (tx) => markSeen(tx, id))
    .catch((error: unknown) =>
      context.log.debug('a failed operation stays unseen', { operation_id: id, error }),
    );
}

/** Clears the attention issue of a failure. The row keeps its `ModifyIndex`, which sorts ended operations. */
export function markSeen(tx: Tx, id: string): void {
  const row = tx.get('operations', id);
  if (row) tx.put('operations', { ...row, IsUnseen: false });
}
