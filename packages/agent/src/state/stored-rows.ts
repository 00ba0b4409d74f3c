// SPDX-License-Identifier: MPL-2.0
// Converts tables to stored rows, the inverse of loading the state.

import { endOfTurn } from '#base';
import type { TableIndexes } from './reader.ts';
import type { StoredRow } from './state-engine.ts';
import type { TableSet } from './table-set.ts';
import { cachingJobSerializer, encodeJson, encodeRow, storedKey, tableIndexesKey } from './tables/codec.ts';
import { definitionOf } from './tables/definitions.ts';
import { type TableName, type TableRows, tableNames } from './tables/rows.ts';
import type { Tx } from './tx.ts';

/** Rows that are written out in one turn of the event loop. */
const rowsPerTurn = 500;

/** Serializes the whole cluster state into rows for the storage engine, yielding regularly to the event loop. */
export async function* storedRows(tables: TableSet, indexes: TableIndexes): AsyncGenerator<StoredRow> {
  yield { key: tableIndexesKey, value: encodeJson(indexes) };
  const jobText = cachingJobSerializer();
  let written = 0;
  for (const name of tableNames) {
    for (const [, row] of tables[name].rows.entries()) {
      yield storedRow(name, row as TableRows[typeof name], jobText);
      written += 1;
      if (written % rowsPerTurn === 0) await endOfTurn();
    }
  }
}

/** Returns the index of each table's last change, once the transaction is committed. */
export function tableIndexesAfter(tx: Tx): TableIndexes {
  const indexes = { ...tx.tableIndexes };
  for (const { table } of tx.changes.values()) indexes[table] = tx.index;
  return indexes;
}

/** Applies a transaction's changes to the stored rows that its tables were loaded from. Other rows pass unchanged. */
export async function* storedRowsAfter(tx: Tx, rows: AsyncIterable<StoredRow>): AsyncGenerator<StoredRow> {
  yield { key: tableIndexesKey, value: encodeJson(tableIndexesAfter(tx)) };
  for await (const row of rows) if (row.key !== tableIndexesKey && !tx.changes.has(row.key)) yield row;
  const jobText = cachingJobSerializer();
  for (const { table, after } of tx.changes.values()) if (after) yield storedRow(table, after, jobText);
}

function storedRow<N extends TableName>(
  table: N,
  row: TableRows[N],
  jobText: Parameters<typeof encodeRow>[2],
): StoredRow {
  return { key: storedKey(table, definitionOf(table).key(row)), value: encodeRow(table, row, jobText) };
}
