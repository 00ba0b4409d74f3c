// SPDX-License-Identifier: MPL-2.0
// From ids to slots, by hashing: a tree of a million ids waits for cold memory at each of its levels.
//
// Versions of a table share its hash tables and only ever add to them. What an entry says counts for a version when that has a
// row in the slot, and no slot is used twice. A full hash table is replaced, for one version and those that follow it, by one
// with their entries alone. There is one for each beginning of ids: so it is soon made, and a prefix is looked for in one.

import { hash32 } from '#base';
import { keyRank, ranksOfTwoChars } from '../tree/key-rank.ts';

/**
 * Maximum load factor of the hash index of allocation IDs. At this fraction, the index counts as full. A higher value
 * saves memory but slows lookups.
 */
const maxLoad = 0.75;
/** Places of the smallest hash table. */
const minPlaces = 4;

/** The rows of a version, by slot. */
export interface SlotsWithIds {
  get(slot: number): { readonly ID: string } | undefined;
}

/** Pairs of hash and slot. Slots begin at 1. */
class Shard {
  readonly pairs: Float64Array;
  /** places less one */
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

  /** Where the pairs begin that count for these rows; without rows, all. */
  placesIn(rows: SlotsWithIds | undefined): number[] {
    const places: number[] = [];
    for (let at = 0; at < this.pairs.length; at += 2) {
      const slot = this.pairs[at + 1] as number;
      if (slot !== 0 && (!rows || rows.get(slot))) places.push(at);
    }
    return places;
  }

  renewed(rows: SlotsWithIds): Shard {
    // Looking for each row waits for cold memory, and an entry too many does no harm.
    const places = this.placesIn(this.hasGaps ? rows : undefined);
    const next = new Shard(places.length);
    for (const at of places) next.add(this.pairs[at] as number, this.pairs[at + 1] as number);
    return next;
  }
}

/** By the first two characters of the ids, in their order: 256 are in use for UUIDs. */
export type IdIndex = readonly (Shard | undefined)[];

export const noIds: IdIndex = [];

function placeOf(id: string): number {
  return Math.floor(keyRank(id) / ranksOfTwoChars);
}

/** 0: these rows don't have it. */
export function slotOf(index: IdIndex, rows: SlotsWithIds, id: string): number {
  const shard = index[placeOf(id)];
  if (!shard) return 0;
  const { pairs, mask } = shard;
  const hash = hash32(id);
  for (let at = hash & mask; ; at = (at + 1) & mask) {
    const slot = pairs[2 * at + 1] as number;
    if (slot === 0 || (pairs[2 * at] === hash && rows.get(slot)?.ID === id)) return slot;
  }
}

/** Of an id that the rows don't have, and a slot that was never used. */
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

/** Its entry goes when the hash table is replaced. */
export function noteGone(index: IdIndex, id: string): void {
  const shard = index[placeOf(id)];
  if (shard) shard.hasGaps = true;
}

/** The rows with an id >= from, in the order of their ids. */
export function* inIdOrder<R extends { readonly ID: string }>(
  index: IdIndex,
  rows: { get(slot: number): R | undefined },
  from: string,
): Generator<R> {
  for (const shard of index.slice(placeOf(from))) {
    const found = shard?.placesIn(rows).map((at) => rows.get(shard.pairs[at + 1] as number) as R) ?? [];
    yield* found.filter(({ ID }) => ID >= from).sort(byId);
  }
}

export function byId(a: { readonly ID: string }, b: { readonly ID: string }): number {
  return a.ID < b.ID ? -1 : a.ID > b.ID ? 1 : 0;
}
