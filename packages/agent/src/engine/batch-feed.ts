// SPDX-License-Identifier: MPL-2.0
// Buffers the most recent committed batches for followers. A follower that is further behind must reload all rows.

import { AppError, endOfTurn } from '#base';
import type { Change, CommittedBatch } from './contract.ts';

/**
 * Maximum number of recent batches kept for lagging followers. A follower that starts further behind must reload the
 * state.
 */
const maxBatches = 4096;
/** Default maximum size in bytes of the recent batches kept for lagging followers. The oldest are dropped first. */
const defaultMaxBytes = 4 * 1024 * 1024;
/**
 * Maximum size in bytes of the batches that are kept beyond those limits because a running follower has yet to read them.
 * It must hold what is committed during a reload of the state, or else each reload would be followed by another.
 */
export const maxUnreadBytes = 256 * 1024 * 1024;
/** Rows that a follower gets before the event loop has a turn, so that a server with a backlog keeps renewing its lease. */
const rowsPerTurn = 4_000;

/**
 * A bounded buffer of the write batches that a storage engine recently committed, which follower servers read in order.
 */
export class BatchFeed {
  readonly #recent: { readonly batch: CommittedBatch; readonly bytes: number }[] = [];
  readonly #waiting = new Set<() => void>();
  /** The index that each running follower has read. */
  readonly #positions = new Set<{ index: number }>();
  readonly #maxBytes: number;
  #bytes = 0;
  #last: number;
  #closed = false;

  /** `index`: the newest index committed so far. */
  constructor(index: number, maxBytes = defaultMaxBytes) {
    this.#maxBytes = maxBytes;
    this.#last = index;
  }

  /** The index of the latest batch. */
  get index(): number {
    return this.#last;
  }

  push(given: CommittedBatch): void {
    const { batch, bytes } = ownCopy(given);
    if (batch.reset) this.#forget();
    this.#recent.push({ batch, bytes });
    this.#bytes += bytes;
    this.#last = batch.index;
    this.#evict();
    this.#wake();
  }

  close(): void {
    this.#closed = true;
    this.#wake();
  }

  async *follow(from: number, signal?: AbortSignal): AsyncGenerator<CommittedBatch> {
    const position = { index: from };
    this.#positions.add(position);
    let rows = 0;
    try {
      while (!this.#closed && !signal?.aborted) {
        const batch = this.#after(position.index);
        if (!batch) {
          await this.#more(signal);
          continue;
        }
        position.index = batch.index;
        this.#evict();
        yield batch;
        rows += batch.changes.length;
        if (rows < rowsPerTurn) continue;
        rows = 0;
        await endOfTurn();
      }
    } finally {
      this.#positions.delete(position);
      this.#evict();
    }
  }

  #evict(): void {
    while (this.#recent.length > maxBatches || (this.#bytes > this.#maxBytes && this.#recent.length > 1)) {
      const oldest = this.#recent[0]?.batch.index ?? 0;
      const isUnread = this.#positions.values().some(({ index }) => index < oldest);
      if (isUnread && this.#bytes <= maxUnreadBytes) return;
      this.#bytes -= this.#recent.shift()?.bytes ?? 0;
    }
  }

  /** Returns the first batch after an index, or undefined if it is not committed yet. */
  #after(index: number): CommittedBatch | undefined {
    if (index >= this.#last) return undefined;
    const first = this.#recent[0]?.batch;
    // A reset replaces everything before it, so a follower may jump to it from any index.
    if (first?.reset && index < first.index) return first;
    if (!first || index + 1 < first.index) {
      throw new AppError(
        'conflict',
        `batches after index ${index} are not kept any more: open the rows again`,
      );
    }
    return this.#recent[index + 1 - first.index]?.batch;
  }

  #more(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        this.#waiting.delete(done);
        signal?.removeEventListener('abort', done);
        resolve();
      };
      this.#waiting.add(done);
      signal?.addEventListener('abort', done, { once: true });
    });
  }

  #forget(): void {
    this.#recent.length = 0;
    this.#bytes = 0;
  }

  #wake(): void {
    for (const wake of [...this.#waiting]) wake();
  }
}

/** Estimated memory overhead of a change besides its key and value, in bytes. */
const changeOverheadBytes = 150;

/**
 * Copies a batch's values if they are views on much larger buffers, such as a message or Node's buffer pool, which they
 * would otherwise keep alive. Also returns the batch's memory use.
 */
function ownCopy(batch: CommittedBatch): { readonly batch: CommittedBatch; readonly bytes: number } {
  let size = 0;
  let bytes = changeOverheadBytes;
  let heldBytes = 0;
  let block: ArrayBufferLike | undefined;
  for (const { key, value } of batch.changes) {
    bytes += key.length + changeOverheadBytes;
    if (value === null) continue;
    size += value.length;
    if (value.buffer !== block) heldBytes += value.buffer.byteLength;
    block = value.buffer;
  }
  if (heldBytes <= 2 * size) return { batch, bytes: bytes + heldBytes };
  const values = Buffer.allocUnsafeSlow(size);
  let at = 0;
  const changes = batch.changes.map(({ key, value }): Change => {
    if (value === null) return { key, value };
    values.set(value, at);
    at += value.length;
    return { key, value: values.subarray(at - value.length, at) };
  });
  return { batch: { ...batch, changes }, bytes: bytes + size };
}
