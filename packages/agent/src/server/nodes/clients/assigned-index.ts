// SPDX-License-Identifier: MPL-2.0
// What a client should run, and when a server last changed that: the list that it gets and the index that its blocking
// query waits on. Kept up to date from commit to commit, so that a client that runs hundreds of allocations costs no more
// than one that runs none.

import type { Allocation } from '@serai/api';
import { clientStatus, findTaskGroup, isServerTerminal } from '#model';
import type { StateStore } from '#state';

/**
 * The client's own reports must not wake it: only what a server changed counts, or that an allocation is gone. Nobody but
 * the node's client asks, so nothing is stored: what was deleted before the first question to this server counts as
 * deleted then, and costs each client one answer more. A node that was collected and registered again has lost all that
 * it had.
 */
export class AssignedIndex {
  readonly #store: StateStore;
  /** of the nodes that were asked for: the newest change of an allocation by a server */
  readonly #changed = new Map<string, number>();
  readonly #removed = new Map<string, number>();
  /** of the nodes that were asked for: AllocModifyIndex by allocation id */
  readonly #lists = new Map<string, Map<string, number>>();
  /** … and which of them take over the disk of a predecessor */
  readonly #heirs = new Map<string, Set<string>>();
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
        this.#heirs.clear();
        this.#since = undefined;
      }
      for (const { table, before, after, key } of changes) {
        if (table === 'allocs')
          this.#note(before as Allocation | undefined, after as Allocation | undefined, index);
        else if (table === 'nodes' && !after) this.#forget(key);
      }
    });
  }

  /** At the newest index of the store. */
  indexOf(nodeId: string): number {
    this.#since ??= this.#store.index;
    let changed = this.#changed.get(nodeId);
    if (changed === undefined) {
      changed = 0;
      for (const alloc of this.#store.snapshot().allocsByNode(nodeId))
        changed = Math.max(changed, alloc.AllocModifyIndex);
      this.#changed.set(nodeId, changed);
    }
    return Math.max(this.#since, changed, this.#removed.get(nodeId) ?? 0);
  }

  /**
   * The allocations of a node at the newest index of the store: the list itself, to be read or encoded at once. Making one
   * for each answer was a fifth of the work of a server whose clients run hundreds of allocations each.
   */
  listOf(nodeId: string): ReadonlyMap<string, number> {
    let list = this.#lists.get(nodeId);
    if (!list) {
      list = new Map();
      const heirs = new Set<string>();
      for (const alloc of this.#store.snapshot().allocsByNode(nodeId)) {
        list.set(alloc.ID, alloc.AllocModifyIndex);
        if (takesDisk(alloc)) heirs.add(alloc.ID);
      }
      this.#lists.set(nodeId, list);
      this.#heirs.set(nodeId, heirs);
    }
    return list;
  }

  /** Allocations of the list that wait for the disk of the one before them. */
  heirsOf(nodeId: string): Iterable<string> {
    this.listOf(nodeId);
    return this.#heirs.get(nodeId) ?? [];
  }

  #note(before: Allocation | undefined, after: Allocation | undefined, index: number): void {
    if (!after) {
      if (!before) return;
      this.#removed.set(before.NodeID, index);
      this.#lists.get(before.NodeID)?.delete(before.ID);
      this.#heirs.get(before.NodeID)?.delete(before.ID);
      return;
    }
    if (after.PreviousAllocation !== '') {
      const heirs = this.#heirs.get(after.NodeID);
      if (takesDisk(after)) heirs?.add(after.ID);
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
    this.#heirs.delete(nodeId);
  }

  /** Whether a snapshot has replaced the state that a client saw at this index. */
  isRestoredSince(index: number): boolean {
    return index > 0 && this.#restoredIndex > index;
  }
}

function takesDisk(alloc: Allocation): boolean {
  if (alloc.PreviousAllocation === '' || alloc.ClientStatus !== clientStatus.pending) return false;
  const disk = findTaskGroup(alloc.Job, alloc.TaskGroup)?.EphemeralDisk;
  return !isServerTerminal(alloc) && disk?.Sticky === true && disk.Migrate;
}
