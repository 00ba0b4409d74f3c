// SPDX-License-Identifier: MPL-2.0
// The read side of the allocations table. It finds slots through the indexes, and returns either whole allocations or
// their outlines.

import { must } from '#base';
import type { AllocOutline } from '../tables/alloc-outline.ts';
import { type IndexDefinition, type IndexRange, noRows, type RowsByKey } from '../tree/table.ts';
import type { Tree } from '../tree/tree.ts';
import type { AllocSlots } from './alloc-slots.ts';
import type { BucketRows, IndexBucket } from './bucket.ts';
import { type IdIndex, inIdOrder, slotOf } from './id-index.ts';

/** The rows and indexes of one version of the allocations table. */
export interface AllocContents {
  readonly definitions: readonly IndexDefinition<AllocOutline>[];
  readonly slots: AllocSlots;
  /** In the order of the definitions. */
  readonly indexes: Tree<IndexBucket>[];
  ids: IdIndex;
  size: number;
}

/** Read access to one version of the allocations table, with rows of type `R`. */
export class AllocView<R extends AllocOutline> implements RowsByKey<R> {
  protected readonly contents: AllocContents;
  readonly #rowAt: (slot: number) => R;

  /** `rowAt` is only called for slots that have a row. */
  constructor(contents: AllocContents, rowAt: (slot: number) => R) {
    this.contents = contents;
    this.#rowAt = rowAt;
  }

  get size(): number {
    return this.contents.size;
  }

  get(id: string): R | undefined {
    const slot = this.slotOf(id);
    return slot === 0 ? undefined : this.#rowAt(slot);
  }

  values(): readonly R[] {
    return Array.from(inIdOrder(this.contents.ids, this.contents.slots, ''), this.#rowAt);
  }

  *entries(from = ''): Generator<[string, R]> {
    for (const slot of inIdOrder(this.contents.ids, this.contents.slots, from)) {
      const row = this.#rowAt(slot);
      yield [row.ID, row];
    }
  }

  /** Iterates over all rows in no particular order, which is fastest. */
  *each(): Generator<R> {
    for (const slot of this.contents.slots.occupied()) yield this.#rowAt(slot);
  }

  inIndex(index: string, value: string): readonly R[] {
    return this.#slotsInOrder(index, value)?.map(this.#rowAt) ?? noRows;
  }

  *eachInIndex(index: string, value: string): Generator<R> {
    const slots = this.bucket(index, value)?.each(this.bucketRows(this.#placeOf(index), value));
    for (const slot of slots ?? noRows) yield this.#rowAt(slot);
  }

  countInIndex(index: string, value: string): number {
    return this.bucket(index, value)?.size ?? 0;
  }

  *alongIndex(index: string, { from, reverse }: IndexRange): Generator<R> {
    const values = this.#index(index);
    for (const [value] of reverse ? values.reversed(from?.value) : values.entries(from?.value)) {
      const slots = this.#slotsInOrder(index, value) ?? noRows;
      for (const slot of reverse ? slots.toReversed() : slots) {
        const row = this.#rowAt(slot);
        if (value !== from?.value || (reverse ? row.ID <= from.key : row.ID >= from.key)) yield row;
      }
    }
  }

  /** Iterates over one row for each value of the index, such as one allocation per node. */
  *onePerValue(index: string): Generator<R> {
    for (const [value] of this.#index(index).entries()) {
      const [row] = this.eachInIndex(index, value);
      yield row as R;
    }
  }

  /** Returns 0 if there is no row with this ID. */
  protected slotOf(id: string): number {
    return slotOf(this.contents.ids, this.contents.slots, id);
  }

  protected bucket(index: string, value: string): IndexBucket | undefined {
    return this.contents.indexes[this.#placeOf(index)]?.get(value);
  }

  protected bucketRows(place: number, value: string): BucketRows {
    const { slots, definitions } = this.contents;
    const belongs = (slot: number): boolean => {
      const row = slots.outline(slot);
      return row !== undefined && definitions[place]?.valueIn(row) === value;
    };
    return { slots, belongs };
  }

  #slotsInOrder(index: string, value: string): readonly number[] | undefined {
    return this.bucket(index, value)?.inOrder(this.bucketRows(this.#placeOf(index), value));
  }

  #index(index: string): Tree<IndexBucket> {
    return must(this.contents.indexes[this.#placeOf(index)], `index "${index}"`);
  }

  #placeOf(index: string): number {
    return this.contents.definitions.findIndex(({ name }) => name === index);
  }
}
