// SPDX-License-Identifier: MPL-2.0
// The transaction that an operation runs in: the latest tables plus its own writes. It is discarded if the operation
// throws.

import { deepFreeze } from './freeze.ts';
import { StateReader, type TableIndexes } from './reader.ts';
import { changeRow, type MutableTableSet, type TableSet } from './table-set.ts';
import { storedKey } from './tables/codec.ts';
import { definitionOf } from './tables/definitions.ts';
import type { TableName, TableRows } from './tables/rows.ts';
import { type Edit, newEdit } from './tree/tree.ts';

/** A change to one row of a state table, with its value before and after. */
export interface RowChange<N extends TableName = TableName> {
  readonly table: N;
  readonly key: string;
  readonly before: TableRows[N] | undefined;
  readonly after: TableRows[N] | undefined;
}

/** The row changes of a state transaction, by storage key (`<table>/<primary key>`). */
export type RowChanges = Map<string, RowChange>;

/**
 * The exception with which a write to the cluster state postpones itself: it runs again as the first write of the next
 * commit.
 */
export class DeferOperation extends Error {
  override readonly name = 'DeferOperation';
}

/** The index and tables from which a write transaction starts. */
interface TxBase {
  readonly index: number;
  readonly tables: TableSet;
  readonly tableIndexes: TableIndexes;
  /** see `deepFreeze` */
  readonly freezeRows: boolean;
  /** owner of the nodes that are changed in place; the transactions of one batch share it */
  readonly edit?: Edit | undefined;
}

/**
 * A write transaction on the cluster state, whose reads see its own writes. Collect rows into an array before writing
 * to their table, because iterating over a table while it changes is undefined.
 */
export class Tx extends StateReader {
  readonly index: number;
  readonly tableIndexes: TableIndexes;
  readonly changes: RowChanges = new Map();
  readonly #tables: MutableTableSet;
  readonly #edit: Edit;
  readonly #freezeRows: boolean;

  constructor(base: TxBase) {
    super();
    this.index = base.index;
    this.#tables = { ...base.tables };
    this.tableIndexes = base.tableIndexes;
    this.#freezeRows = base.freezeRows;
    this.#edit = base.edit ?? newEdit();
  }

  get tables(): TableSet {
    return this.#tables;
  }

  put<N extends TableName>(table: N, row: TableRows[N]): void {
    this.#change(table, definitionOf(table).key(row), this.#freezeRows ? deepFreeze(row) : row);
  }

  delete(table: TableName, key: string): void {
    if (this.get(table, key) !== undefined) this.#change(table, key, undefined);
  }

  /**
   * Asks to run again as the first operation of the next batch. For writes that must get an index of their own: two
   * updates of one job in a batch would have the same JobModifyIndex, and check-and-set could not tell them apart.
   */
  defer(): never {
    throw new DeferOperation('an operation was deferred to the next batch twice');
  }

  /**
   * Rolls back all changes and ends the transaction. Continue with the returned tables, since a shared edit has changed the
   * original ones in place.
   */
  undo(): TableSet {
    for (const { table, key, before, after } of [...this.changes.values()].reverse())
      changeRow(this.#tables, table, { key, before: after, row: before, edit: this.#edit });
    return this.#tables;
  }

  #change<N extends TableName>(table: N, key: string, after: TableRows[N] | undefined): void {
    const stored = storedKey(table, key);
    const known = this.changes.get(stored);
    const current = this.get(table, key);
    this.changes.set(stored, { table, key, before: known ? known.before : current, after });
    changeRow(this.#tables, table, { key, before: current, row: after, edit: this.#edit });
  }
}
