// SPDX-License-Identifier: MPL-2.0
// An index bucket: the slots of the allocations that share one index value. An insert pushes to a list that table
// versions share. Removals and sorting by ID are applied lazily on read.

import { type NodeUsage, noNodeUsage } from '#model';
import type { Edit } from '../tree/tree.ts';
import { type SlotsWithIds, sortedById } from './id-index.ts';

/** What an index bucket of the allocations table needs to know about the rows in its slots (row numbers). */
export interface BucketRows {
  readonly slots: SlotsWithIds;
  /** Whether the slot holds a row that still has the bucket's value. */
  readonly belongs: (slot: number) => boolean;
}

/** A bucket is compacted when its stale entries outnumber the live ones by more than this. */
const spareEntries = 8;

/**
 * One entry of a secondary index of the allocations table: the slots (row numbers) of the allocations that share a
 * value, such as a node ID.
 */
export class IndexBucket {
  size = 0;
  /** For the node index: the allocations' total resource use. */
  use: NodeUsage = noNodeUsage;
  /** May be longer than `#length`: the rest belongs to later versions. Nothing in it is ever replaced. */
  #slots: number[];
  #length = 0;
  /** Whether the list is sorted by ID and has no stale entries. */
  #isTidy = true;
  readonly #edit: Edit | undefined;

  constructor(edit: Edit | undefined, slots: number[] = []) {
    this.#edit = edit;
    this.#slots = slots;
  }

  /** The version that this edit may change. */
  own(edit: Edit | undefined): IndexBucket {
    if (edit && this.#edit === edit) return this;
    const own = new IndexBucket(edit, this.#slots);
    own.size = this.size;
    own.use = this.use;
    own.#length = this.#length;
    own.#isTidy = this.#isTidy;
    return own;
  }

  join(slot: number): void {
    // Another version has appended here: a rolled-back write, or one on an older table.
    if (this.#slots.length > this.#length) this.#slots = this.#slots.slice(0, this.#length);
    // Allocate the exact size, since a push reserves 16 more entries and most buckets hold one.
    if (this.#length === 0) this.#slots = [slot];
    else this.#slots.push(slot);
    this.#length += 1;
    this.size += 1;
    this.#isTidy = this.#length === 1;
  }

  /** Records that a row was deleted or got another index value. */
  leave(rows: BucketRows): void {
    this.size -= 1;
    this.#isTidy = false;
    if (this.#length > 2 * this.size + spareEntries) this.#tidy(rows);
  }

  /** Their slots, in the order of their ids. */
  inOrder(rows: BucketRows): readonly number[] {
    if (!this.#isTidy) this.#tidy(rows);
    return this.#slots.slice(0, this.#length);
  }

  /** Iterates over their slots roughly newest first, so that running allocations come early. */
  *each({ belongs }: BucketRows): Generator<number> {
    // Only a list with stale entries needs checks. An entry that was removed and added again is listed twice.
    const seen = this.#length > this.size ? new Set<number>() : undefined;
    const slots = this.#slots;
    for (let at = this.#length - 1; at >= 0; at--) {
      const slot = slots[at] as number;
      if (seen && (seen.has(slot) || !belongs(slot))) continue;
      seen?.add(slot);
      yield slot;
    }
  }

  /** Sorts and compacts the list. This is not observable, so shared buckets may be changed too. */
  #tidy(rows: BucketRows): void {
    const listed = this.#slots.slice(0, this.#length);
    const live = this.#length > this.size ? [...new Set(listed)].filter(rows.belongs) : listed;
    this.#slots = sortedById(live, rows.slots);
    this.#length = this.#slots.length;
    this.#isTidy = true;
  }
}
