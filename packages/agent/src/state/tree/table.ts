// SPDX-License-Identifier: MPL-2.0
// An immutable table: rows by primary key and by each index. A change gives a new table that shares almost everything.

import type { Edit } from './node.ts';

/** Read access to a table's rows by primary key, in key order. */
export interface RowsByKey<R> {
  readonly size: number;
  get(key: string): R | undefined;
  values(): readonly R[];
  /** Those with key >= from; all without it. */
  entries(from?: string): Iterable<[string, R]>;
}

export interface IndexDefinition<R> {
  readonly name: string;
  /** Value under which the row is found; undefined: not in this index. */
  readonly valueIn: (row: R) => string | undefined;
}

export interface RowMove<R> {
  readonly key: string;
  /** the row that is in the table now */
  readonly before: R | undefined;
  /** undefined: it is taken out */
  readonly row: R | undefined;
  readonly edit?: Edit | undefined;
}

/** The inclusive start (index value and key) and the direction of an index scan. */
export interface IndexRange {
  readonly from: { readonly value: string; readonly key: string } | undefined;
  readonly reverse: boolean;
}

export interface Table<R> {
  readonly rows: RowsByKey<R>;
  /** Rows with this value in the index, in key order. */
  inIndex(index: string, value: string): readonly R[];
  /** The same one by one and in no particular order, for a reader that stops early. */
  eachInIndex(index: string, value: string): Iterable<R>;
  countInIndex(index: string, value: string): number;
  /** All rows of the index, by value and then by key. */
  alongIndex(index: string, range: IndexRange): Iterable<R>;
  /** The table with this change in its rows and in every index: the same object when it was made in this edit. */
  changed(move: RowMove<R>): Table<R>;
}

export const noRows: readonly never[] = Object.freeze([]);
