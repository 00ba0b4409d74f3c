// SPDX-License-Identifier: MPL-2.0
// The allocations table, designed for a million rows. Each allocation gets a slot number, its row is stored once, and
// the indexes hold slots. An update therefore copies one short path, and an insert costs a few pushes.
// See docs/adr/0019-packed-allocations.md.

import type { Allocation } from '@serai/api';
import { addNodeUsage, type NodeUsage, noNodeUsage, usesSameResources } from '#model';
import type { AllocOutline } from '../tables/alloc-outline.ts';
import type { FindJobVersion } from '../tables/codec.ts';
import { type IndexDefinition, noRows, type RowsByKey, type RowUpdate, type Table } from '../tree/table.ts';
import { type Edit, Tree } from '../tree/tree.ts';
import { type AllocBlock, allocsPerBlock } from './alloc-block.ts';
import { type AllocLimits, AllocSlots, defaultAllocLimits } from './alloc-slots.ts';
import { type AllocContents, AllocView } from './alloc-view.ts';
import { IndexBucket } from './bucket.ts';
import { markIdDeleted, noIds, withId } from './id-index.ts';

type Definition = IndexDefinition<AllocOutline>;

/** Shared by all versions of a table. */
interface Family {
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
  /** Lists their outlines in ID order. */
  readonly each: () => readonly AllocOutline[];
}

/**
 * The index buckets that one load of the allocations table has created so far, by index and value. Finding one here is
 * cheaper than in the index's tree.
 */
export type KnownBuckets = Map<string, IndexBucket>[];

const emptyNode: NodeAllocSummary = { use: noNodeUsage, version: {}, each: () => noRows };

/**
 * The immutable allocations table of the cluster state. Each row has a slot (row number), and the table's indexes hold
 * those numbers instead of rows. A large table keeps most rows as bytes and decodes them when they are read.
 */
export class AllocTable extends AllocView<Allocation> implements Table<Allocation> {
  readonly #family: Family;
  /** The edit that may change this object in place. */
  readonly #edit: Edit | undefined;
  /** Caches the last lookup, since a write reads its row three times in a row. */
  #lastId: string | undefined;
  #slotOfLast = 0;

  private constructor(contents: AllocContents, family: Family, edit: Edit | undefined) {
    super(contents, (slot) => contents.slots.get(slot) as Allocation);
    this.#family = family;
    this.#edit = edit;
  }

  /** One index must be `node`. */
  static empty(definitions: readonly Definition[], limits: AllocLimits = defaultAllocLimits): AllocTable {
    const indexes = definitions.map(() => Tree.empty<IndexBucket>());
    const contents = { definitions, slots: new AllocSlots(limits), indexes, ids: noIds, size: 0 };
    return new AllocTable(contents, { lastSlot: 0 }, undefined);
  }

  get rows(): RowsByKey<Allocation> {
    return this;
  }

  get limits(): AllocLimits {
    return this.contents.slots.limits;
  }

  /** The same table with outlines as rows, which are much cheaper to read from packed rows. */
  get outlines(): AllocView<AllocOutline> {
    const { slots } = this.contents;
    return new AllocView(this.contents, (slot) => slots.outline(slot) as AllocOutline);
  }

  onNode(nodeId: string): NodeAllocSummary {
    const bucket = this.bucket('node', nodeId);
    if (!bucket) return emptyNode;
    return { use: bucket.use, version: bucket, each: () => this.outlines.inIndex('node', nodeId) };
  }

  changed({ key: id, before, row, edit }: RowUpdate<Allocation>): AllocTable {
    const next = this.#owned(edit);
    if (!before && !row) return next;
    const slot = before ? this.slotOf(id) : ++this.#family.lastSlot;
    next.contents.slots.set(slot, row, edit);
    next.#index(slot, { key: id, before, row, edit });
    next.contents.slots.packOldest(edit);
    return next;
  }

  /**
   * Adds a block of rows from storage without decoding them. None of their IDs may be in the table. `buckets` starts
   * empty, and is valid while the edit only adds blocks.
   */
  withBlock(
    block: AllocBlock,
    { find, buckets }: { readonly find: FindJobVersion; readonly buckets: KnownBuckets },
    edit: Edit,
  ): AllocTable {
    const next = this.#owned(edit);
    const firstSlot = (Math.floor(this.#family.lastSlot / allocsPerBlock) + 1) * allocsPerBlock;
    this.#family.lastSlot = firstSlot + allocsPerBlock - 1;
    next.contents.slots.setBlock(firstSlot, block, edit);
    block.link(find).forEach((row, position) => {
      next.#indexLoaded(firstSlot + position, row, buckets, edit);
    });
    return next;
  }

  protected override slotOf(id: string): number {
    if (id !== this.#lastId) this.#slotOfLast = super.slotOf(id);
    this.#lastId = id;
    return this.#slotOfLast;
  }

  #owned(edit: Edit | undefined): AllocTable {
    if (edit && this.#edit === edit) return this;
    const { definitions, slots, indexes, ids, size } = this.contents;
    const copy = {
      definitions,
      slots: new AllocSlots(slots.limits, slots),
      indexes: indexes.slice(),
      ids,
      size,
    };
    return new AllocTable(copy, this.#family, edit);
  }

  /** Adds a row from storage to the indexes. */
  #indexLoaded(slot: number, row: AllocOutline, buckets: KnownBuckets, edit: Edit): void {
    const { contents } = this;
    contents.ids = withId(contents.ids, contents.slots, row.ID, slot);
    contents.size += 1;
    this.#lastId = undefined;
    for (let place = 0; place < contents.definitions.length; place++) {
      const { name, valueIn } = contents.definitions[place] as Definition;
      const value = valueIn(row);
      if (value === undefined) continue;
      const known = buckets[place] ?? new Map<string, IndexBucket>();
      buckets[place] = known;
      let bucket = known.get(value);
      if (!bucket) {
        bucket = this.#own(place, value, edit);
        known.set(value, bucket);
      }
      bucket.join(slot);
      if (name === 'node') bucket.use = addNodeUsage(bucket.use, row, 1);
    }
  }

  /** Updates the indexes after a slot was written. */
  #index(slot: number, move: RowUpdate<AllocOutline>): void {
    const { key: id, before, row, edit } = move;
    const { contents } = this;
    if (!before) contents.ids = withId(contents.ids, contents.slots, id, slot);
    if (!row) markIdDeleted(contents.ids, id);
    this.#lastId = undefined;
    contents.size += (row ? 1 : 0) - (before ? 1 : 0);
    for (let place = 0; place < contents.definitions.length; place++) {
      const { name, valueIn } = contents.definitions[place] as Definition;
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
    { from, to, move }: { from: string | undefined; to: string | undefined; move: RowUpdate<AllocOutline> },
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
    const { indexes } = this.contents;
    const bucket = this.#own(place, value, edit);
    if (bucket.size > 1) bucket.leave(this.bucketRows(place, value));
    else indexes[place] = (indexes[place] as Tree<IndexBucket>).delete(value, edit);
  }

  #own(place: number, value: string, edit: Edit | undefined): IndexBucket {
    const index = this.contents.indexes[place] as Tree<IndexBucket>;
    const known = index.get(value);
    const own = known?.own(edit) ?? new IndexBucket(edit);
    if (own !== known) this.contents.indexes[place] = index.set(value, own, edit);
    return own;
  }
}
