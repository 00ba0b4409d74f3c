// SPDX-License-Identifier: MPL-2.0
// An uncommitted batch: the tables with all of its writes applied, and each operation's result until the commit
// completes.

import { AppError } from '#base';
import type { TableIndexes } from './reader.ts';
import type { StoredChange } from './state-engine.ts';
import type { TableSet } from './table-set.ts';
import { cachingJobSerializer, encodeJson, encodeRow, tableIndexesKey } from './tables/codec.ts';
import type { TableName } from './tables/rows.ts';
import { newEdit } from './tree/tree.ts';
import { DeferOperation, type RowChange, Tx } from './tx.ts';

/**
 * A write to the cluster state that is waiting to be committed, with the callbacks that settle its caller's promise.
 */
export interface PendingWrite {
  readonly name: string;
  readonly operation: (tx: Tx) => unknown;
  readonly resolve: (index: number, result: unknown) => void;
  readonly reject: (error: AppError) => void;
}

type Outcome = { readonly result: unknown } | { readonly error: AppError };

/** One write to the cluster state that was committed in a batch with others, and the row changes that it made. */
export interface CommittedOperation {
  /** The name passed to `WriteLoop.write`, or '' if another server wrote it. */
  readonly name: string;
  /** By stored key. `before` is the row as this operation found it. */
  readonly changes: ReadonlyMap<string, RowChange>;
}

interface Member {
  readonly pending: PendingWrite;
  readonly outcome: Outcome;
}

/** A row as the batch leaves it. */
interface Written extends StoredChange {
  readonly change: RowChange;
  /** Its size, as counted against the engine's batch limit. */
  readonly bytes: number;
}

/** The starting tables and size limits of a new batch. */
interface OpenBatchOptions {
  readonly index: number;
  readonly tables: TableSet;
  readonly tableIndexes: TableIndexes;
  readonly freezeRows: boolean;
  readonly targetChanges: number;
  readonly limits: { readonly maxChanges: number; readonly maxBytes: number };
}

/** Row for the table indexes, which every batch writes as well. */
const ownChanges = 1;
/** Estimate of what a change costs beside key and value, and of the table indexes. */
const changeOverheadBytes = 16;
const ownBytes = 1024;

/**
 * An uncommitted batch of state writes: runs them on a draft of the tables and collects their changes for one commit.
 */
export class OpenBatch {
  readonly index: number;
  readonly members: Member[] = [];
  /** what each operation that wrote something did, in order */
  readonly operations: CommittedOperation[] = [];
  /** by stored key */
  readonly #rows = new Map<string, Written>();
  readonly #written = new Set<TableName>();
  readonly #options: OpenBatchOptions;
  readonly #edit = newEdit();
  #tables: TableSet;
  #bytes = ownBytes;

  constructor(options: OpenBatchOptions) {
    this.index = options.index;
    this.#options = options;
    this.#tables = options.tables;
  }

  get tables(): TableSet {
    return this.#tables;
  }

  /** Rows that it writes. */
  get size(): number {
    return this.#rows.size;
  }

  /** Returns the net row changes of the whole batch. */
  changes(): RowChange[] {
    const changes: RowChange[] = [];
    for (const { change } of this.#rows.values()) changes.push(change);
    return changes;
  }

  /** Runs one operation. Returns `full` if it must wait for the next batch. An operation that throws is rolled back. */
  run(pending: PendingWrite): 'taken' | 'full' {
    if (this.members.length > 0 && this.size >= this.#options.targetChanges) return 'full';
    const { index, tableIndexes, freezeRows } = this.#options;
    const tx = new Tx({ index, tables: this.#tables, tableIndexes, freezeRows, edit: this.#edit });
    try {
      const result = pending.operation(tx);
      if (this.#accept(tx, pending.name) === 'full') {
        this.#tables = tx.undo();
        return 'full';
      }
      this.members.push({ pending, outcome: { result } });
    } catch (error) {
      this.#tables = tx.undo();
      if (error instanceof DeferOperation && this.size > 0) return 'full';
      this.members.push({ pending, outcome: { error: AppError.from(error) } });
    }
    return 'taken';
  }

  #accept(tx: Tx, name: string): 'taken' | 'full' {
    const { limits } = this.#options;
    const rows: Written[] = [];
    let { size } = this;
    let bytes = this.#bytes;
    const jobText = cachingJobSerializer();
    tx.changes.forEach((own, key) => {
      const value = own.after === undefined ? null : encodeRow(own.table, own.after, jobText);
      const replaced = this.#rows.get(key);
      const change = replaced ? { ...own, before: replaced.change.before } : own;
      const row = { key, value, change, bytes: cost(key, value) };
      rows.push(row);
      if (!replaced) size += 1;
      bytes += row.bytes - (replaced?.bytes ?? 0);
    });
    if (size + ownChanges > limits.maxChanges || bytes > limits.maxBytes) {
      if (this.size > 0) return 'full';
      throw new AppError(
        'limit',
        `operation "${name}" writes ${size} rows and ${bytes} bytes, more than one batch may hold (${limits.maxChanges} rows, ${limits.maxBytes} bytes): make its objects smaller or fewer`,
        { reason: 'write-too-large' },
      );
    }
    for (const row of rows) {
      this.#rows.set(row.key, row);
      this.#written.add(row.change.table);
    }
    if (tx.changes.size > 0) this.operations.push({ name, changes: tx.changes });
    this.#bytes = bytes;
    this.#tables = tx.tables;
    return 'taken';
  }

  /** Table indexes once this batch is committed. */
  nextTableIndexes(): TableIndexes {
    const next: Partial<Record<TableName, number>> = { ...this.#options.tableIndexes };
    for (const table of this.#written) next[table] = this.index;
    return next;
  }

  /** Returns the encoded changes for the engine. */
  stored(): StoredChange[] {
    const stored: StoredChange[] = [];
    for (const { key, value } of this.#rows.values()) stored.push({ key, value });
    stored.push({ key: tableIndexesKey, value: encodeJson(this.nextTableIndexes()) });
    return stored;
  }

  /** Bytes of the rows that it adds, less those of the rows that it deletes. */
  grownBytes(): number {
    let grown = 0;
    for (const { change, value } of this.#rows.values()) {
      if (change.before === undefined) grown += value?.length ?? 0;
      else if (value === null) grown -= encodeRow(change.table, change.before).length;
    }
    return grown;
  }

  resolve(index: number): void {
    for (const { pending, outcome } of this.members) {
      if ('error' in outcome) pending.reject(outcome.error);
      else pending.resolve(index, outcome.result);
    }
  }

  reject(error: AppError): void {
    for (const { pending, outcome } of this.members) {
      pending.reject('error' in outcome ? outcome.error : error);
    }
  }
}

function cost(key: string, value: Uint8Array | null): number {
  return Buffer.byteLength(key) + (value?.length ?? 0) + changeOverheadBytes;
}
