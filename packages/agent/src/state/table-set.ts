// SPDX-License-Identifier: MPL-2.0
// The set of all tables at one index.

import type { AllocLimits } from './allocs/alloc-slots.ts';
import { AllocTable } from './allocs/alloc-table.ts';
import { allocIndexes, indexesOf } from './tables/definitions.ts';
import { type TableName, type TableRows, tableNames } from './tables/rows.ts';
import type { RowUpdate, Table } from './tree/table.ts';
import { TreeTable } from './tree/tree-table.ts';

type Tables = { readonly [N in TableName]: Table<TableRows[N]> };

/** The contents of all tables of the cluster state (jobs, nodes, allocations and so on) at one commit index. */
export type TableSet = Tables & { readonly allocs: AllocTable };
/**
 * A holder of all tables of the cluster state, in which a write replaces an immutable table with its updated version.
 */
export type MutableTableSet = { -readonly [N in keyof TableSet]: TableSet[N] };

/** Creates all tables of the cluster state, without any rows. */
export function emptyTables(allocLimits?: AllocLimits): TableSet {
  const empty = (name: TableName): unknown =>
    name === 'allocs' ? AllocTable.empty(allocIndexes, allocLimits) : new TreeTable(indexesOf(name));
  return Object.fromEntries(tableNames.map((name) => [name, empty(name)])) as TableSet;
}

/** Returns one table of the cluster state by name, with the row type of that table. */
export function tableOf<N extends TableName>(tables: Tables, name: N): Table<TableRows[N]> {
  return tables[name];
}

/**
 * Inserts, updates or deletes one row of the cluster state, by replacing its immutable table with an updated version.
 */
export function changeRow<N extends TableName>(
  tables: MutableTableSet,
  name: N,
  move: RowUpdate<TableRows[N]>,
): void {
  (tables as Record<TableName, unknown>)[name] = tableOf(tables, name).changed(move);
}
