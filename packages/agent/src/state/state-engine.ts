// SPDX-License-Identifier: MPL-2.0
// The engine interface that the state module needs. It is declared here because state must not import the engine
// module.

import type { Readable } from 'node:stream';

export interface StoredRow {
  readonly key: string;
  readonly value: Uint8Array;
}

export interface StoredChange {
  readonly key: string;
  /** null: delete */
  readonly value: Uint8Array | null;
}

export interface StoredBatch {
  readonly index: number;
  readonly changes: readonly StoredChange[];
  /** everything was replaced: read all rows again */
  readonly reset?: true;
}

export interface StoredRows {
  readonly index: number;
  readonly rows: AsyncIterable<StoredRow>;
}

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
  restore(from: Readable): Promise<void>;
}
