// SPDX-License-Identifier: MPL-2.0
// Builds the tables from the stored rows that an engine provides at startup or after a restore.

import { deepFreeze } from './freeze.ts';
import { Interner } from './intern.ts';
import type { TableIndexes } from './reader.ts';
import type { StoredRow } from './state-engine.ts';
import {
  allocJobVersionKey,
  decodeAlloc,
  decodeRow,
  linkAlloc,
  parseJson,
  parseStoredKey,
  tableIndexesKey,
} from './tables/codec.ts';
import { type JobVersion, type TableName, type TableRows, tableNames } from './tables/rows.ts';
import { changeRow, emptyTables, type MutableTableSet, type TableSet } from './tables/table.ts';
import { type Edit, newEdit } from './tree/tree.ts';

/** Maximum number of distinct values interned while loading. Rows arrive in any order, so it covers all nodes and jobs. */
const sharedValues = 200_000;

/** The tables loaded from an engine, with the index of each table's last change. */
interface LoadedTables {
  readonly tables: TableSet;
  readonly tableIndexes: TableIndexes;
}

/**
 * Builds the in-memory cluster state from the storage engine's rows, given in any order. An allocation is held back
 * until the job version that it refers to is loaded.
 */
export async function loadTables(
  rows: AsyncIterable<StoredRow>,
  options: { freezeRows: boolean },
): Promise<LoadedTables> {
  const loader = new Loader(options.freezeRows);
  for await (const row of rows) loader.add(row);
  return loader.finish();
}

class Loader {
  readonly #tables: MutableTableSet = { ...emptyTables() };
  readonly #edit: Edit = newEdit();
  readonly #interner = new Interner(sharedValues);
  readonly #waiting: TableRows['allocs'][] = [];
  readonly #freezeRows: boolean;
  #tableIndexes: TableIndexes = {};

  constructor(freezeRows: boolean) {
    this.#freezeRows = freezeRows;
  }

  add({ key: stored, value }: StoredRow): void {
    if (stored === tableIndexesKey) this.#tableIndexes = onlyTables(parseJson('meta', value));
    const parsed = parseStoredKey(stored);
    if (!parsed) return;
    if (parsed.table === 'allocs') this.#addAlloc(decodeAlloc(value));
    else this.#put(parsed.table, parsed.key, decodeRow(parsed.table, value, this.#version));
  }

  finish(): LoadedTables {
    for (const alloc of this.#waiting) this.#put('allocs', alloc.ID, linkAlloc(alloc, this.#version));
    return { tables: this.#tables, tableIndexes: this.#tableIndexes };
  }

  #addAlloc(parsed: TableRows['allocs']): void {
    const alloc = this.#interner.alloc(parsed);
    const needs = allocJobVersionKey(alloc);
    if (needs !== undefined && !this.#version(needs)) this.#waiting.push(alloc);
    else this.#put('allocs', alloc.ID, linkAlloc(alloc, this.#version));
  }

  readonly #version = (key: string): JobVersion | undefined => this.#tables.jobVersions.rows.get(key);

  #put<N extends TableName>(table: N, key: string, row: TableRows[N]): void {
    // Each key occurs only once.
    const change = {
      key,
      before: undefined,
      row: this.#freezeRows ? deepFreeze(row) : row,
      edit: this.#edit,
    };
    changeRow(this.#tables, table, change);
  }
}

function onlyTables(value: unknown): TableIndexes {
  const indexes: Partial<Record<TableName, number>> = {};
  const stored = value as Partial<Record<TableName, unknown>>;
  for (const name of tableNames) {
    const index = stored[name];
    if (typeof index === 'number') indexes[name] = index;
  }
  return indexes;
}
