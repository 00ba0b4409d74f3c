// SPDX-License-Identifier: MPL-2.0
// Tracks which blocking queries wait for which rows. A commit costs one map lookup per changed row and index value,
// plus its wake-ups. Waiters on other rows cost nothing.

import { type IndexName, indexesOf, watchGroupOf } from './tables/definitions.ts';
import { type TableName, tableNames } from './tables/rows.ts';
import type { RowChange } from './tx.ts';

/** The set of keys that a blocking query depends on. An empty set matches every change. */
export class WatchSet {
  /** key → group. A commit builds no keys for groups without waiters. */
  readonly keys = new Map<string, string>();

  /** any row of these tables */
  table(...tables: readonly TableName[]): this {
    for (const table of tables) this.keys.set(table, table);
    return this;
  }
  /** the row with this primary key, also one that does not exist yet */
  row(table: TableName, key: string): this {
    this.keys.set(rowKey(table, key), rowGroup(table));
    return this;
  }
  /** any row that has, had or gets this value in the index */
  index<N extends TableName>(table: N, index: IndexName<N>, value: string): this {
    this.keys.set(indexKey(table, index, value), watchGroupOf(table, index));
    return this;
  }
  /** any row of this table whose primary key has this prefix */
  prefix(table: PrefixTable, text: string): this {
    this.keys.set(prefixKey(table, text), prefixGroup(table, text.length));
    return this;
  }
  /** changes by servers to a node's allocations, and their removal, but not its client's reports */
  assigned(nodeId: string): this {
    this.keys.set(assignedKey(nodeId), assignedGroup);
    return this;
  }
}

const anything = '*';

/** The tables that support prefix watches. */
type PrefixTable = 'kvPairs' | 'kvTraces';

function prefixGroup(table: string, length: number): string {
  return `${table}^${length}`;
}

function prefixKey(table: string, prefix: string): string {
  return `${table}^${prefix}`;
}

const assignedGroup = 'allocs!';

const rowGroups = Object.fromEntries(tableNames.map((table) => [table, `${table}/`])) as Record<
  TableName,
  string
>;

function rowGroup(table: TableName): string {
  return rowGroups[table];
}

function assignedKey(nodeId: string): string {
  return assignedGroup + nodeId;
}

function rowKey(table: TableName, key: string): string {
  return `${table}/${key}`;
}

function indexKey(table: TableName, index: string, value: string): string {
  return `${table}@${index}=${value}`;
}

/** Number of blocking queries woken per event loop turn. Each takes about 0.1 ms. */
const wakesPerTurn = 128;

interface Waiter {
  readonly keys: ReadonlyMap<string, string>;
  readonly wake: () => void;
}

/** Wakes the blocking queries whose watched rows a commit changed. */
export class WatchHub {
  readonly #waiters = new Map<string, Set<Waiter>>();
  /** keys waited for, by group */
  readonly #groups = new Map<string, number>();
  #count = 0;

  /** Waiting queries. */
  get size(): number {
    return this.#count;
  }

  /** Calls `wake` once, at the next change of something in the set. Returns the function that cancels. */
  add(watch: WatchSet, wake: () => void): () => void {
    const keys = watch.keys.size > 0 ? watch.keys : new Map([[anything, anything]]);
    const waiter: Waiter = { keys, wake };
    for (const [key, group] of keys) {
      const set = this.#waiters.get(key);
      if (set) {
        set.add(waiter);
        continue;
      }
      this.#waiters.set(key, new Set([waiter]));
      this.#groups.set(group, (this.#groups.get(group) ?? 0) + 1);
    }
    this.#count += 1;
    return () => this.#remove(waiter);
  }

  notify(changes: Iterable<RowChange>): void {
    if (this.#count === 0) return;
    const woken = new Set<Waiter>();
    this.#take(anything, woken);
    for (const change of changes) {
      this.#take(change.table, woken);
      if (this.#groups.has(rowGroup(change.table))) this.#take(rowKey(change.table, change.key), woken);
      this.#takeIndexes(change, woken);
      if (change.table === 'kvPairs' || change.table === 'kvTraces') this.#takePrefixes(change, woken);
      if (change.table === 'allocs') this.#takeAssigned(change as RowChange<'allocs'>, woken);
    }
    this.#wake(woken);
  }

  /** Wakes every waiter, after a restore. */
  notifyAll(): void {
    const woken = new Set<Waiter>();
    for (const set of this.#waiters.values()) for (const waiter of set) woken.add(waiter);
    this.#wake(woken);
  }

  #takePrefixes({ table, key }: RowChange, woken: Set<Waiter>): void {
    for (let length = 0; length <= key.length; length++)
      if (this.#groups.has(prefixGroup(table, length)))
        this.#take(prefixKey(table, key.slice(0, length)), woken);
  }

  #takeAssigned({ before, after }: RowChange<'allocs'>, woken: Set<Waiter>): void {
    if (before && after && before.AllocModifyIndex === after.AllocModifyIndex) return;
    const nodeId = (after ?? before)?.NodeID;
    if (nodeId !== undefined) this.#take(assignedKey(nodeId), woken);
  }

  #takeIndexes({ table, before, after }: RowChange, woken: Set<Waiter>): void {
    for (const { name: index, valueIn, watchGroup } of indexesOf(table)) {
      if (!this.#groups.has(watchGroup)) continue;
      const from = before === undefined ? undefined : valueIn(before);
      const to = after === undefined ? undefined : valueIn(after);
      if (from !== undefined) this.#take(indexKey(table, index, from), woken);
      if (to !== undefined && to !== from) this.#take(indexKey(table, index, to), woken);
    }
  }

  #take(key: string, woken: Set<Waiter>): void {
    const set = this.#waiters.get(key);
    if (set) for (const waiter of set) woken.add(waiter);
  }

  #wake(woken: Set<Waiter>): void {
    for (const waiter of woken) this.#remove(waiter);
    wakeInTurns([...woken], 0);
  }

  #remove(waiter: Waiter): void {
    let found = false;
    for (const [key, group] of waiter.keys) {
      const set = this.#waiters.get(key);
      if (!set?.delete(waiter)) continue;
      found = true;
      if (set.size > 0) continue;
      this.#waiters.delete(key);
      this.#leave(group);
    }
    if (found) this.#count -= 1;
  }

  #leave(group: string): void {
    const left = (this.#groups.get(group) ?? 1) - 1;
    if (left > 0) this.#groups.set(group, left);
    else this.#groups.delete(group);
  }
}

/** Wakes waiters in chunks, since one commit may wake thousands. */
function wakeInTurns(waiters: readonly Waiter[], from: number): void {
  const to = from + wakesPerTurn;
  for (const waiter of waiters.slice(from, to)) waiter.wake();
  if (to < waiters.length) setImmediate(() => wakeInTurns(waiters, to));
}
