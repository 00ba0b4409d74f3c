// SPDX-License-Identifier: MPL-2.0
// The allocations table, designed for a million rows. Each allocation gets a slot number, its row is stored once, and
// the indexes hold slots. An update therefore copies one short path, and an insert costs a few pushes.

import type { Allocation } from '@serai/api';
import { must } from '#base';
import { addNodeUsage, type NodeUsage, noNodeUsage, usesSameResources } from '#model';
import {
  type IndexDefinition,
  type IndexRange,
  noRows,
  type RowsByKey,
  type RowUpdate,
  type Table,
} from '../tree/table.ts';
import { type Edit, Tree } from '../tree/tree.ts';
import { IndexBucket, type RowAt } from './bucket.ts';
import { type IdIndex, inIdOrder, markIdDeleted, noIds, slotOf, withId } from './id-index.ts';
import { SparseArray } from './sparse-array.ts';

type Definition = IndexDefinition<Allocation>;

/** Shared by all versions of a table. */
interface Family {
  readonly definitions: readonly Definition[];
  lastSlot: number;
}

/**
 * Summary of the allocations on one client node, which the allocations table maintains so that readers need not iterate
 * over them.
 */
export interface NodeAllocSummary {
  /** Their total resource use. */
  readonly use: NodeUsage;
  /** Identical as long as none of them changes. It holds no rows. */
  readonly version: object;
}

const emptyNode: NodeAllocSummary = { use: noNodeUsage, version: {} };

/**
 * The immutable allocations table of the cluster state. Each row has a slot (row number), and the table's indexes hold
 * those numbers instead of rows.
 */
export class AllocTable implements Table<Allocation>, RowsByKey<Allocation> {
  #size: number;
  #slots: SparseArray<Allocation>;
  #ids: IdIndex;
  /** in the order of the definitions */
  readonly #indexes: Tree<IndexBucket>[];
  readonly #family: Family;
  /** The edit that may change this object in place. */
  readonly #edit: Edit | undefined;
  /** Caches the last lookup, since a write reads its row three times in a row. */
  #lastId: string | undefined;
  #slotOfLast = 0;

  /** Creates an empty table or the next version of another. One index must be `node`. */
  constructor(definitions: readonly Definition[], next?: { of: AllocTable; edit: Edit | undefined }) {
    this.#size = next ? next.of.#size : 0;
    this.#slots = next ? next.of.#slots : new SparseArray();
    this.#ids = next ? next.of.#ids : noIds;
    this.#indexes = next ? next.of.#indexes.slice() : definitions.map(() => Tree.empty());
    this.#family = next ? next.of.#family : { definitions, lastSlot: 0 };
    this.#edit = next?.edit;
  }

  get rows(): RowsByKey<Allocation> {
    return this;
  }

  get size(): number {
    return this.#size;
  }

  get(id: string): Allocation | undefined {
    const slot = this.#slotOf(id);
    return slot === 0 ? undefined : this.#slots.get(slot);
  }

  values(): readonly Allocation[] {
    return [...inIdOrder(this.#ids, this.#slots, '')];
  }

  *entries(from = ''): Generator<[string, Allocation]> {
    for (const row of inIdOrder(this.#ids, this.#slots, from)) yield [row.ID, row];
  }

  /** Iterates over all rows in no particular order, which is fastest. */
  each(): Iterable<Allocation> {
    return this.#slots.values();
  }

  onNode(nodeId: string): NodeAllocSummary {
    const bucket = this.#bucket('node', nodeId);
    return bucket ? { use: bucket.use, version: bucket } : emptyNode;
  }

  inIndex(index: string, value: string): readonly Allocation[] {
    const slots = this.#bucket(index, value)?.inOrder(this.#rowAt(this.#placeOf(index), value));
    return slots?.map((slot) => this.#slots.get(slot) as Allocation) ?? noRows;
  }

  eachInIndex(index: string, value: string): Iterable<Allocation> {
    return this.#bucket(index, value)?.each(this.#rowAt(this.#placeOf(index), value)) ?? noRows;
  }

  countInIndex(index: string, value: string): number {
    return this.#bucket(index, value)?.size ?? 0;
  }

  *alongIndex(index: string, { from, reverse }: IndexRange): Generator<Allocation> {
    const values = must(this.#indexes[this.#placeOf(index)], `index "${index}"`);
    for (const [value] of reverse ? values.reversed(from?.value) : values.entries(from?.value)) {
      const rows = reverse ? this.inIndex(index, value).toReversed() : this.inIndex(index, value);
      yield* value === from?.value
        ? rows.filter(({ ID }) => (reverse ? ID <= from.key : ID >= from.key))
        : rows;
    }
  }

  changed(move: RowUpdate<Allocation>): AllocTable {
    const { edit } = move;
    const next =
      edit && this.#edit === edit ? this : new AllocTable(this.#family.definitions, { of: this, edit });
    next.#change(move);
    return next;
  }

  #slotOf(id: string): number {
    if (id !== this.#lastId) this.#slotOfLast = slotOf(this.#ids, this.#slots, id);
    this.#lastId = id;
    return this.#slotOfLast;
  }

  #change(move: RowUpdate<Allocation>): void {
    const { key: id, before, row, edit } = move;
    if (!before && !row) return;
    const slot = before ? this.#slotOf(id) : ++this.#family.lastSlot;
    if (!before) this.#ids = withId(this.#ids, this.#slots, id, slot);
    if (!row) markIdDeleted(this.#ids, id);
    this.#slots = this.#slots.set(slot, row, edit);
    this.#lastId = undefined;
    this.#size += (row ? 1 : 0) - (before ? 1 : 0);
    const { definitions } = this.#family;
    for (let place = 0; place < definitions.length; place++) {
      const { name, valueIn } = definitions[place] as Definition;
      const from = before && valueIn(before);
      const to = row && valueIn(row);
      if (name === 'node') this.#moveOnNodes(place, slot, { from, to, move });
      else if (from !== to) {
        if (from !== undefined) this.#leave(place, from, edit);
        if (to !== undefined) this.#own(place, to, edit).join(slot);
      }
    }
  }

  /** Updates the node index, giving the node a new version and resource total. */
  #moveOnNodes(
    place: number,
    slot: number,
    { from, to, move }: { from: string | undefined; to: string | undefined; move: RowUpdate<Allocation> },
  ): void {
    const { before, row, edit } = move;
    const isSame = before && row && usesSameResources(before, row);
    if (before && from !== undefined && !isSame) {
      const bucket = this.#own(place, from, edit);
      bucket.use = addNodeUsage(bucket.use, before, -1);
      if (from !== to) this.#leave(place, from, edit);
    }
    if (!row || to === undefined) return;
    const bucket = this.#own(place, to, edit);
    if (from !== to) bucket.join(slot);
    if (!isSame) bucket.use = addNodeUsage(bucket.use, row, 1);
  }

  #leave(place: number, value: string, edit: Edit | undefined): void {
    const bucket = this.#own(place, value, edit);
    if (bucket.size > 1) bucket.leave(this.#rowAt(place, value));
    else this.#indexes[place] = (this.#indexes[place] as Tree<IndexBucket>).delete(value, edit);
  }

  #own(place: number, value: string, edit: Edit | undefined): IndexBucket {
    const index = this.#indexes[place] as Tree<IndexBucket>;
    const known = index.get(value);
    const own = known?.own(edit) ?? new IndexBucket(edit);
    if (own !== known) this.#indexes[place] = index.set(value, own, edit);
    return own;
  }

  #placeOf(index: string): number {
    return this.#family.definitions.findIndex(({ name }) => name === index);
  }

  #bucket(index: string, value: string): IndexBucket | undefined {
    return this.#indexes[this.#placeOf(index)]?.get(value);
  }

  #rowAt(place: number, value: string): RowAt<Allocation> {
    const { valueIn } = this.#family.definitions[place] as Definition;
    return (slot) => {
      const row = this.#slots.get(slot);
      return row && valueIn(row) === value ? row : undefined;
    };
  }
}
