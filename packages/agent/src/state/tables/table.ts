// SPDX-License-Identifier: MPL-2.0
// The set of all tables at one index.

import { AllocTable } from '../allocs/alloc-table.ts';
import type { RowUpdate, Table } from '../tree/table.ts';
import { TreeTable } from '../tree/tree-table.ts';
import { indexesOf } from './definitions.ts';
import { type TableName, type TableRows, tableNames } from './rows.ts';

type Tables = { readonly [N in TableName]: Table<TableRows[N]> };

/** All state tables at one index. */
export type TableSet = Tables & { readonly allocs: AllocTable };
/** A table set whose tables can be replaced by their next versions. */
export type MutableTableSet = { -readonly [N in keyof TableSet]: TableSet[N] };

/** Creates a table set without rows. */
export function emptyTables(): TableSet {
  const empty = (name: TableName): unknown =>
    name === 'allocs' ? new AllocTable(indexesOf(name)) : new TreeTable(indexesOf(name));
  return Object.fromEntries(tableNames.map((name) => [name, empty(name)])) as TableSet;
}

/** Returns one table of a table set, typed by its name. */
export function tableOf<N extends TableName>(tables: Tables, name: N): Table<TableRows[N]> {
  return tables[name];
}

/** Applies a row change by replacing its table with the next version. */
export function changeRow<N extends TableName>(
  tables: MutableTableSet,
  name: N,
  move: RowUpdate<TableRows[N]>,
): void {
  (tables as Record<TableName, unknown>)[name] = tableOf(tables, name).changed(move);
}
