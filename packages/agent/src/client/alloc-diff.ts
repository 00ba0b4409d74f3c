// SPDX-License-Identifier: MPL-2.0
// Compares the servers' list of this node's allocations with those that run here. Pure.

/** Allocations by id with the index of the last change that matters to a client (AllocModifyIndex). */
export type AllocIndexes = ReadonlyMap<string, number>;

export interface AllocDiff {
  /** on the list but not here: fetch and start */
  readonly added: readonly string[];
  /** changed since we fetched them: fetch and update */
  readonly updated: readonly string[];
  /** not on the list any more: the servers forgot them, so stop and remove */
  readonly removed: readonly string[];
  readonly unchanged: readonly string[];
}

/**
 * Whether the servers list an allocation at an older index than the client has, because the list is stale or the state
 * was restored.
 */
export function hasOlder(here: AllocIndexes, listed: AllocIndexes): boolean {
  return [...listed].some(([id, index]) => index < (here.get(id) ?? 0));
}

/**
 * Compares the client's allocations with the servers' list. With `backwards` (after a restore), older indexes also
 * count as updates.
 */
export function diffAllocs(here: AllocIndexes, listed: AllocIndexes, backwards = false): AllocDiff {
  const added: string[] = [];
  const updated: string[] = [];
  const unchanged: string[] = [];
  for (const [id, index] of listed) {
    const known = here.get(id);
    if (known === undefined) added.push(id);
    else if (index > known || (backwards && index < known)) updated.push(id);
    else unchanged.push(id);
  }
  const removed = [...here.keys()].filter((id) => !listed.has(id));
  return { added, updated, removed, unchanged };
}
