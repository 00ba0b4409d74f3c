// SPDX-License-Identifier: MPL-2.0
// Builds the tables from the stored rows that an engine provides at startup or after a restore.

import { endOfTurn, runCooperatively, type SlicedWork } from '#base';
import { AllocBlock, allocsPerBlock, type EncodedAlloc } from './allocs/alloc-block.ts';
import type { AllocLimits } from './allocs/alloc-slots.ts';
import type { KnownBuckets } from './allocs/alloc-table.ts';
import { deepFreeze } from './freeze.ts';
import type { TableIndexes } from './reader.ts';
import type { StoredRow } from './state-engine.ts';
import { changeRow, emptyTables, type MutableTableSet, type TableSet } from './table-set.ts';
import { encodeAlloc, isCompactAlloc } from './tables/alloc-codec.ts';
import {
  decodeAlloc,
  decodeRow,
  type FindJobVersion,
  parseJson,
  parseStoredKey,
  tableIndexesKey,
} from './tables/codec.ts';
import { ObjectMemo } from './tables/object-memo.ts';
import { type JobVersion, type TableName, type TableRows, tableNames } from './tables/rows.ts';
import { checkSchema } from './tables/schema.ts';
import { type Edit, newEdit } from './tree/tree.ts';

/** Rows that are decoded or indexed in one turn of the event loop, so that the server keeps renewing its lease. */
const rowsPerTurn = 512;
const blocksPerTurn = rowsPerTurn / allocsPerBlock;

/** Settings of the in-memory tables of the cluster state, for tests. */
export interface TableOptions {
  /** Freezes every row that is written or loaded, deeply. */
  readonly freezeRows?: boolean;
  readonly allocLimits?: AllocLimits | undefined;
}

/** The tables loaded from an engine, with the index of each table's last change. */
export interface LoadedTables {
  readonly tables: TableSet;
  readonly tableIndexes: TableIndexes;
}

/**
 * Builds the in-memory cluster state from the storage engine's rows, given in any order. Allocations are added last,
 * when their job versions are known, and stay packed if there are many.
 */
export async function loadTables(
  rows: AsyncIterable<StoredRow>,
  options: TableOptions,
): Promise<LoadedTables> {
  const loader = new Loader(options);
  let count = 0;
  for await (const row of rows) {
    loader.add(row);
    count += 1;
    if (count % rowsPerTurn === 0) await endOfTurn();
  }
  return runCooperatively(loader.finish());
}

class Loader {
  readonly #tables: MutableTableSet;
  readonly #edit: Edit = newEdit();
  readonly #blocks: AllocBlock[] = [];
  /** The allocations for the next block. */
  readonly #allocs: EncodedAlloc[] = [];
  readonly #freezeRows: boolean;
  #tableIndexes: TableIndexes = {};

  constructor(options: TableOptions) {
    this.#tables = { ...emptyTables(options.allocLimits) };
    this.#freezeRows = options.freezeRows ?? false;
  }

  add({ key: stored, value }: StoredRow): void {
    if (stored === tableIndexesKey) this.#tableIndexes = onlyTables(parseJson('meta', value));
    const parsed = parseStoredKey(stored);
    if (!parsed) return;
    if (parsed.table === 'schema') checkSchema(decodeRow('schema', value, this.#version));
    if (parsed.table === 'allocs') this.#addAlloc(value);
    else this.#put(parsed.table, parsed.key, decodeRow(parsed.table, value, this.#version));
  }

  *finish(): SlicedWork<LoadedTables> {
    const tables = this.#tables;
    const count = this.#blocks.length * allocsPerBlock + this.#allocs.length;
    if (this.#allocs.length > 0) this.#blocks.push(new AllocBlock(this.#allocs));
    const versions = new ObjectMemo(this.#version);
    const find: FindJobVersion = (key) => versions.of(key);
    const buckets: KnownBuckets = [];
    for (const [at, block] of this.#blocks.entries()) {
      if (count > tables.allocs.limits.written)
        tables.allocs = tables.allocs.withBlock(block, { find, buckets }, this.#edit);
      else for (const row of block.link(find)) this.#put('allocs', row.ID, row.decode());
      if ((at + 1) % blocksPerTurn === 0) yield;
    }
    return { tables, tableIndexes: this.#tableIndexes };
  }

  #addAlloc(value: Uint8Array): void {
    // Decoding converts an older form, and rejects a newer one.
    const bytes = isCompactAlloc(value) ? value : encodeAlloc(decodeAlloc(value));
    this.#allocs.push({ bytes, job: null });
    if (this.#allocs.length === allocsPerBlock) this.#blocks.push(new AllocBlock(this.#allocs.splice(0)));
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
