// SPDX-License-Identifier: MPL-2.0
// Lets an endpoint respond with the outcome of the lockout that it has started.

import { isOperationSettled } from '@serai/api';
import { AppError } from '#base';
import { latestOperation, type OperationRow, type StateReader } from '#state';
import type { CoreContext } from '../core/context.ts';

/** Milliseconds for which a request waits for a lockout, which continues afterwards. */
const lockoutWaitMs = 300_000;

interface Waiting {
  readonly lock: string;
  readonly signal: AbortSignal;
  /** Ends the wait before the servers have done all that they can. */
  readonly isEnough?: (row: OperationRow, state: StateReader) => boolean;
}

/** Waits until the latest lockout of an object has succeeded or needs a person. @throws AppError if it fails */
export async function awaitLockout(
  { store }: Pick<CoreContext, 'store'>,
  { lock, signal, isEnough }: Waiting,
): Promise<void> {
  const { value } = await store.blockingQuery({
    minIndex: 1,
    maxWaitMs: lockoutWaitMs,
    signal,
    run: (state, watch) => {
      watch.table('operations');
      const row = latestOperation(state, lock);
      const isOver = row && (isOperationSettled(row) || (row.Error === '' && isEnough?.(row, state)));
      return { index: isOver ? 2 : 1, value: isOver ? row : undefined };
    },
  });
  if (!value)
    throw new AppError('timeout', 'the servers are still working on it: see "serai operation list"');
  if (value.Status === 'failed') throw new AppError('conflict', value.Error);
}
