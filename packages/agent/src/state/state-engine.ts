// SPDX-License-Identifier: MPL-2.0
// The engine interface that the state module needs. It is declared here because state must not import the engine
// module.

import type { Readable } from 'node:stream';

/** One encoded row of a state table, as the storage engine holds it. */
export interface StoredRow {
  readonly key: string;
  readonly value: Uint8Array;
}

/** A write or deletion of one encoded state row in the storage engine. */
export interface StoredChange {
  readonly key: string;
  /** null: delete */
  readonly value: Uint8Array | null;
}

/** The encoded state changes of one commit in the storage engine. */
export interface StoredBatch {
  readonly index: number;
  readonly changes: readonly StoredChange[];
  /** Set if the whole state was replaced, so that all rows must be reloaded. */
  readonly reset?: true;
}

/** All encoded state rows that the storage engine holds at one index. */
export interface StoredRows {
  readonly index: number;
  readonly rows: AsyncIterable<StoredRow>;
}

/** The storage engine operations that the state needs: load, commit, follow, snapshot and restore. */
export interface StateEngine {
  readonly limits: { readonly maxChanges: number; readonly maxBytes: number };
  open(): Promise<StoredRows>;
  commit(batch: {
    expect: number;
    index: number;
    changes: readonly StoredChange[];
    grownBytes?: number;
  }): Promise<'committed' | 'fenced'>;
  follow(from: number, signal?: AbortSignal): AsyncIterable<StoredBatch>;
  snapshot(): Readable;
  readSnapshot(from: Readable): Promise<StoredRows>;
  restore(from: Readable): Promise<number>;
}
