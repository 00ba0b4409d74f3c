// SPDX-License-Identifier: MPL-2.0
// A table made of trees: one for the rows, and one for each value of each index.

import { must } from '#base';
import { type IndexDefinition, type IndexRange, noRows, type RowUpdate, type Table } from './table.ts';
import { type Edit, Tree } from './tree.ts';

/** index value → rows by primary key */
type Index<R> = Tree<Tree<R>>;

/** An immutable table backed by persistent B+trees: one for the rows, and one per index value. */
export class TreeTable<R> implements Table<R> {
  #rows: Tree<R>;
  readonly #definitions: readonly IndexDefinition<R>[];
  readonly #indexes: Record<string, Index<R>>;
  /** The edit that may change this object in place. */
  readonly #edit: Edit | undefined;

  /** An empty one, or the next version of another. */
  constructor(
    definitions: readonly IndexDefinition<R>[],
    next?: { of: TreeTable<R>; edit: Edit | undefined },
  ) {
    this.#definitions = definitions;
    this.#rows = next ? next.of.#rows : Tree.empty();
    this.#indexes = next
      ? { ...next.of.#indexes }
      : Object.fromEntries(definitions.map(({ name }) => [name, Tree.empty()]));
    this.#edit = next?.edit;
  }

  get rows(): Tree<R> {
    return this.#rows;
  }

  /** The same array as long as its rows are the same. */
  inIndex(index: string, value: string): readonly R[] {
    return this.#indexes[index]?.get(value)?.values() ?? noRows;
  }

  *eachInIndex(index: string, value: string): Generator<R> {
    for (const [, row] of this.#indexes[index]?.get(value)?.entries() ?? noRows) yield row;
  }

  countInIndex(index: string, value: string): number {
    return this.#indexes[index]?.get(value)?.size ?? 0;
  }

  *alongIndex(index: string, { from, reverse }: IndexRange): Generator<R> {
    const buckets = must(this.#indexes[index], `index "${index}"`);
    for (const [value, bucket] of reverse ? buckets.reversed(from?.value) : buckets.entries(from?.value)) {
      const start = value === from?.value ? from.key : undefined;
      for (const [, row] of reverse ? bucket.reversed(start) : bucket.entries(start)) yield row;
    }
  }

  changed(move: RowUpdate<R>): TreeTable<R> {
    const { key, row, edit } = move;
    const next = edit && this.#edit === edit ? this : new TreeTable(this.#definitions, { of: this, edit });
    next.#rows = row === undefined ? next.#rows.delete(key, edit) : next.#rows.set(key, row, edit);
    for (const { name, valueIn } of this.#definitions)
      next.#indexes[name] = moved(next.#indexes[name] as Index<R>, valueIn, move);
    return next;
  }
}

function moved<R>(index: Index<R>, valueIn: IndexDefinition<R>['valueIn'], move: RowUpdate<R>): Index<R> {
  const { key, before, row, edit } = move;
  const from = before === undefined ? undefined : valueIn(before);
  const to = row === undefined ? undefined : valueIn(row);
  let result = index;
  if (from !== undefined && from !== to) {
    const bucket = result.get(from)?.delete(key, edit);
    result = bucket && bucket.size > 0 ? result.set(from, bucket, edit) : result.delete(from, edit);
  }
  if (to !== undefined && row !== undefined) {
    const bucket = result.get(to);
    const next = (bucket ?? Tree.empty<R>()).set(key, row, edit);
    // Changed in place: it is there already.
    if (next !== bucket) result = result.set(to, next, edit);
  }
  return result;
}
