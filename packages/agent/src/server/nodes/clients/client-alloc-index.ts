// SPDX-License-Identifier: MPL-2.0
// The allocation list that each client polls, and the index that its blocking query waits on. Both are updated
// incrementally, so a client with hundreds of allocations costs no more than one with none.

import type { Allocation } from '@serai/api';
import { awaitsDisk } from '#model';
import type { StateStore } from '#state';

/**
 * A server's in-memory list of each node's allocations, which clients poll with blocking queries, and the index at
 * which a server last changed or deleted one. A client's own reports don't count, so they don't wake its query. Nothing
 * is stored: deletions before the first query to this server count as happening then, which costs each client one extra
 * response.
 */
export class ClientAllocIndex {
  readonly #store: StateStore;
  /** By queried node: the newest index at which a server changed one of its allocations. */
  readonly #changed = new Map<string, number>();
  readonly #removed = new Map<string, number>();
  /** By queried node: AllocModifyIndex by allocation ID. */
  readonly #lists = new Map<string, Map<string, number>>();
  /** By queried node: the allocations that migrate a predecessor's disk. */
  readonly #diskMigrations = new Map<string, Set<string>>();
  #since: number | undefined;
  /** Index at which this server last loaded a snapshot; 0: not since it started. */
  #restoredIndex = 0;

  constructor(dependencies: { readonly store: StateStore }) {
    this.#store = dependencies.store;
    this.#store.onCommit(({ index, changes, reset }) => {
      if (reset) {
        this.#restoredIndex = index;
        this.#changed.clear();
        this.#removed.clear();
        this.#lists.clear();
        this.#diskMigrations.clear();
        this.#since = undefined;
      }
      for (const { table, before, after, key } of changes) {
        if (table === 'allocs')
          this.#note(before as Allocation | undefined, after as Allocation | undefined, index);
        else if (table === 'nodes' && !after) this.#forget(key);
      }
    });
  }

  /** Returns the index at which a server last changed the node's allocations. */
  indexOf(nodeId: string): number {
    this.#since ??= this.#store.index;
    let changed = this.#changed.get(nodeId);
    if (changed === undefined) {
      changed = 0;
      for (const index of this.listOf(nodeId).values()) changed = Math.max(changed, index);
      this.#changed.set(nodeId, changed);
    }
    return Math.max(this.#since, changed, this.#removed.get(nodeId) ?? 0);
  }

  /**
   * Returns the node's AllocModifyIndex by allocation ID. The map is live, so read or encode it immediately. Copying it for
   * each response cost a fifth of a busy server's time.
   */
  listOf(nodeId: string): ReadonlyMap<string, number> {
    let list = this.#lists.get(nodeId);
    if (!list) {
      list = new Map();
      const heirs = new Set<string>();
      for (const alloc of this.#store.snapshot().allocOutlines.inIndex('node', nodeId)) {
        list.set(alloc.ID, alloc.AllocModifyIndex);
        if (awaitsDisk(alloc)) heirs.add(alloc.ID);
      }
      this.#lists.set(nodeId, list);
      this.#diskMigrations.set(nodeId, heirs);
    }
    return list;
  }

  /** Returns the node's allocations that wait for their predecessor's ephemeral disk. */
  diskMigrationsOf(nodeId: string): Iterable<string> {
    this.listOf(nodeId);
    return this.#diskMigrations.get(nodeId) ?? [];
  }

  #note(before: Allocation | undefined, after: Allocation | undefined, index: number): void {
    if (!after) {
      if (!before) return;
      this.#removed.set(before.NodeID, index);
      this.#lists.get(before.NodeID)?.delete(before.ID);
      this.#diskMigrations.get(before.NodeID)?.delete(before.ID);
      return;
    }
    if (after.PreviousAllocation !== '') {
      const heirs = this.#diskMigrations.get(after.NodeID);
      if (awaitsDisk(after)) heirs?.add(after.ID);
      else heirs?.delete(after.ID);
    }
    if (before?.AllocModifyIndex === after.AllocModifyIndex) return;
    this.#lists.get(after.NodeID)?.set(after.ID, after.AllocModifyIndex);
    const known = this.#changed.get(after.NodeID);
    if (known !== undefined && known < after.AllocModifyIndex)
      this.#changed.set(after.NodeID, after.AllocModifyIndex);
  }

  #forget(nodeId: string): void {
    this.#changed.delete(nodeId);
    this.#removed.delete(nodeId);
    this.#lists.delete(nodeId);
    this.#diskMigrations.delete(nodeId);
  }

  /** Whether a snapshot has replaced the state that a client saw at this index. */
  isRestoredSince(index: number): boolean {
    return index > 0 && this.#restoredIndex > index;
  }
}
