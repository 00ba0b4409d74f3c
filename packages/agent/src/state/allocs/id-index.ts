// SPDX-License-Identifier: MPL-2.0
// Hash index from allocation IDs to slots. A tree of a million IDs would incur a cache miss at each level.
//
// Table versions share the hash tables and only add to them. An entry applies to a version if that version has a row in
// the slot, and slots are never reused. A full hash table is replaced, for one version and its successors, by one that
// has only their entries. The index is sharded by ID prefix, so a rebuild is fast and a prefix search reads one shard.

import { hash32 } from '#base';
import { keyRank, ranksOfTwoChars } from '../tree/key-rank.ts';

/**
 * Maximum load factor of the hash index of allocation IDs. At this fraction, the index counts as full. A higher value
 * saves memory but slows lookups.
 */
const maxLoad = 0.75;
/** Capacity of the smallest hash table. */
const minPlaces = 4;

/** The IDs in one version of the allocations table, by slot (row number). */
export interface SlotsWithIds {
  has(slot: number): boolean;
  idAt(slot: number): string | undefined;
}

/** Pairs of hash and slot. Slots begin at 1. */
class Shard {
  readonly pairs: Float64Array;
  /** Capacity minus one. */
  readonly mask: number;
  taken = 0;
  /** a row of one of its entries was deleted, in some version */
  hasGaps = false;

  constructor(entries: number) {
    let places = minPlaces;
    while (places < 2 * entries) places *= 2;
    this.pairs = new Float64Array(2 * places);
    this.mask = places - 1;
  }

  get isFull(): boolean {
    return this.taken >= maxLoad * (this.mask + 1);
  }

  add(hash: number, slot: number): void {
    let at = hash & this.mask;
    while (this.pairs[2 * at + 1] !== 0) at = (at + 1) & this.mask;
    this.pairs[2 * at] = hash;
    this.pairs[2 * at + 1] = slot;
    this.taken += 1;
  }

  /** Returns the offsets of the pairs that exist in `rows`, or of all pairs. */
  placesIn(rows: SlotsWithIds | undefined): number[] {
    const places: number[] = [];
    for (let at = 0; at < this.pairs.length; at += 2) {
      const slot = this.pairs[at + 1] as number;
      if (slot !== 0 && (!rows || rows.has(slot))) places.push(at);
    }
    return places;
  }

  renewed(rows: SlotsWithIds): Shard {
    // Checking each row causes cache misses, and a stale entry is harmless.
    const places = this.placesIn(this.hasGaps ? rows : undefined);
    const next = new Shard(places.length);
    for (const at of places) next.add(this.pairs[at] as number, this.pairs[at + 1] as number);
    return next;
  }
}

/**
 * The allocations table's hash index from IDs to slots (row numbers), sharded in order by the first two characters of
 * the ID. UUIDs use 256 shards.
 */
export type IdIndex = readonly (Shard | undefined)[];

/** The empty allocation ID index. */
export const noIds: IdIndex = [];

function placeOf(id: string): number {
  return Math.floor(keyRank(id) / ranksOfTwoChars);
}

/** Returns the slot (row number) of an allocation ID in this version of the allocations table, or 0 if it is absent. */
export function slotOf(index: IdIndex, rows: SlotsWithIds, id: string): number {
  const shard = index[placeOf(id)];
  if (!shard) return 0;
  const { pairs, mask } = shard;
  const hash = hash32(id);
  for (let at = hash & mask; ; at = (at + 1) & mask) {
    const slot = pairs[2 * at + 1] as number;
    if (slot === 0 || (pairs[2 * at] === hash && rows.idAt(slot) === id)) return slot;
  }
}

/**
 * Returns the allocation ID index with an ID added. The ID must be absent from `rows`, and the slot (row number) must
 * never have been used.
 */
export function withId(index: IdIndex, rows: SlotsWithIds, id: string, slot: number): IdIndex {
  const place = placeOf(id);
  const known = index[place];
  const shard = known?.isFull ? known.renewed(rows) : (known ?? new Shard(0));
  shard.add(hash32(id), slot);
  if (shard === known) return index;
  const next = index.slice();
  next[place] = shard;
  return next;
}

/** Records in the allocation ID index that an ID was deleted. Its entry is dropped when the shard is next rebuilt. */
export function markIdDeleted(index: IdIndex, id: string): void {
  const shard = index[placeOf(id)];
  if (shard) shard.hasGaps = true;
}

/** Iterates in ID order over the slots (row numbers) of the allocations whose ID is at least `from`. */
export function* inIdOrder(index: IdIndex, rows: SlotsWithIds, from: string): Generator<number> {
  for (const shard of index.slice(placeOf(from))) {
    const slots = shard?.placesIn(rows).map((at) => shard.pairs[at + 1] as number) ?? [];
    yield* sortedById(slots, rows, from);
  }
}

/** Sorts occupied slots (row numbers) of the allocations table by ID, leaving out those with an ID before `from`. */
export function sortedById(slots: readonly number[], rows: SlotsWithIds, from = ''): number[] {
  return slots
    .map((slot) => ({ id: rows.idAt(slot) as string, slot }))
    .filter(({ id }) => id >= from)
    .sort((a, b) => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0))
    .map(({ slot }) => slot);
}
