// SPDX-License-Identifier: MPL-2.0
// Checks that every engine applies to a batch before it consults its own state.

import { AppError } from '#base';
import type { Batch, BatchLimits } from './contract.ts';

/** Returns the size in bytes of the keys and values in a storage engine's write batch, as the batch limits count it. */
export function batchBytes(batch: Batch): number {
  let bytes = 0;
  for (const { key, value } of batch.changes) bytes += Buffer.byteLength(key) + (value?.length ?? 0);
  return bytes;
}

/** Checks a write batch's index and size before a storage engine commits it. @throws AppError `internal` or `limit` */
export function checkBatch(batch: Batch, limits: BatchLimits): void {
  if (batch.index !== batch.expect + 1) {
    throw new AppError('internal', `a batch after index ${batch.expect} can't have index ${batch.index}`);
  }
  const bytes = batchBytes(batch);
  if (batch.changes.length > limits.maxChanges || bytes > limits.maxBytes) {
    throw new AppError(
      'limit',
      `a batch of ${batch.changes.length} changes and ${bytes} bytes is larger than the engine takes (${limits.maxChanges} changes, ${limits.maxBytes} bytes)`,
    );
  }
}
