// SPDX-License-Identifier: MPL-2.0
// An immutable table: rows by primary key and by each index. A change gives a new table that shares almost everything.

import type { Allocation } from '@serai/api';
import { type NodeUse, noUse, usesSame, withUse } from '#model';
import { type Edit, Tree } from '../tree/tree.ts';
import { definitionOf, indexesOf } from './definitions.ts';
import { type Rows, type TableName, tableNames } from './rows.ts';

/** What an index holds for a row: the row, or `true` where rows are found by their key (`holdsKeys`). */
export type Indexed<R> = R | true;

export interface Table<R> {
  readonly rows: Tree<R>;
  /** index name → index value → rows by primary key */
  readonly indexes: Readonly<Record<string, Tree<Tree<Indexed<R>>>>>;
  /** allocations only: node id → what they take together */
  readonly use: Tree<NodeUse>;
  /** owner of this object: within its edit it is changed in place */
  readonly edit: Edit | undefined;
}

interface OwnTable<R> {
  rows: Tree<R>;
  readonly indexes: Record<string, Tree<Tree<Indexed<R>>>>;
  use: Tree<NodeUse>;
  readonly edit: Edit | undefined;
}

function own<R>(table: Table<R>, edit: Edit | undefined): OwnTable<R> {
  if (edit && table.edit === edit) return table as OwnTable<R>;
  return { rows: table.rows, indexes: { ...table.indexes }, use: table.use, edit };
}

export type TableSet = { readonly [N in TableName]: Table<Rows[N]> };
export type MutableTableSet = { -readonly [N in TableName]: TableSet[N] };

export function emptyTables(): TableSet {
  const tables: Record<string, Table<unknown>> = {};
  for (const name of tableNames) {
    const indexes: Record<string, Tree<Tree<unknown>>> = {};
    for (const index of Object.keys(definitionOf(name).indexes)) indexes[index] = Tree.empty();
    tables[name] = { rows: Tree.empty(), indexes, use: Tree.empty(), edit: undefined };
  }
  return tables as unknown as TableSet;
}

export interface RowMove<R> {
  readonly key: string;
  /** the row that is in the table now */
  readonly before: R | undefined;
  readonly row: R | undefined;
  readonly edit?: Edit | undefined;
}

/** Puts a row (or takes it out when `row` is undefined) and keeps every index right. */
export function changed<N extends TableName>(
  name: N,
  table: Table<Rows[N]>,
  change: RowMove<Rows[N]>,
): Table<Rows[N]> {
  const { key, before, row, edit } = change;
  const next = own(table, edit);
  next.rows = row === undefined ? next.rows.delete(key, edit) : next.rows.set(key, row, edit);
  for (const { name: index, valueIn, keysOnly } of indexesOf(name)) {
    const from = before === undefined ? undefined : valueIn(before);
    const to = row === undefined ? undefined : valueIn(row);
    if (keysOnly && from === to) continue;
    const tree = next.indexes[index] as Tree<Tree<Indexed<Rows[N]>>>;
    const entry = keysOnly && row !== undefined ? true : row;
    next.indexes[index] = moved(tree, { key, entry, from, to, edit });
  }
  if (name === 'allocs')
    next.use = usedBy(next.use, {
      before: before as Allocation | undefined,
      row: row as Allocation | undefined,
      edit,
    });
  return next;
}

function usedBy(
  use: Tree<NodeUse>,
  change: {
    readonly before: Allocation | undefined;
    readonly row: Allocation | undefined;
    readonly edit: Edit | undefined;
  },
): Tree<NodeUse> {
  const { before, row, edit } = change;
  if (before && row && usesSame(before, row)) return use;
  let result = use;
  const add = (alloc: Allocation, sign: 1 | -1): void => {
    if (alloc.NodeID === '') return;
    const next = withUse(result.get(alloc.NodeID) ?? noUse, alloc, sign);
    const isNone = next.cpuShares === 0 && next.memoryMb === 0 && next.diskMb === 0;
    result = isNone ? result.delete(alloc.NodeID, edit) : result.set(alloc.NodeID, next, edit);
  };
  if (before) add(before, -1);
  if (row) add(row, 1);
  return result;
}

interface Move<R> {
  readonly key: string;
  readonly entry: R | undefined;
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly edit: Edit | undefined;
}

function moved<R>(tree: Tree<Tree<R>>, move: Move<R>): Tree<Tree<R>> {
  const { key, entry, from, to, edit } = move;
  let result = tree;
  if (from !== undefined && from !== to) {
    const bucket = result.get(from)?.delete(key, edit);
    result = bucket && bucket.size > 0 ? result.set(from, bucket, edit) : result.delete(from, edit);
  }
  if (to !== undefined && entry !== undefined) {
    const bucket = result.get(to);
    const next = (bucket ?? Tree.empty<R>()).set(key, entry, edit);
    // Changed in place: it is there already.
    if (next !== bucket) result = result.set(to, next, edit);
  }
  return result;
}
