// SPDX-License-Identifier: MPL-2.0
// The state store at the latest committed index. It provides snapshots and blocking queries, and applies batches from
// the local write loop or from the engine.

import { AppError, type Clock } from '#base';
import type { CommittedOperation } from './batch.ts';
import { deepFreeze } from './freeze.ts';
import { type LoadedTables, loadTables, type TableOptions } from './load.ts';
import { NodeChanges } from './node-changes.ts';
import { StateReader, type TableIndexes } from './reader.ts';
import type { StoredBatch, StoredRows } from './state-engine.ts';
import { changeRow, emptyTables, type MutableTableSet, type TableSet } from './table-set.ts';
import { decodeRow, parseJson, parseStoredKey, tableIndexesKey } from './tables/codec.ts';
import { type TableName, type TableRows, tableNames } from './tables/rows.ts';
import { newEdit } from './tree/tree.ts';
import type { RowChange, RowChanges } from './tx.ts';
import { WatchHub, WatchSet } from './watch.ts';

/**
 * An immutable, in-memory view of the cluster state at one commit index. Taking one is free, so don't hold it longer
 * than needed.
 */
export class StateSnapshot extends StateReader {
  readonly index: number;
  readonly tables: TableSet;
  readonly tableIndexes: TableIndexes;
  readonly #nodeChanges: NodeChanges;

  constructor(
    index: number,
    content: { readonly tables: TableSet; readonly tableIndexes: TableIndexes },
    nodeChanges: NodeChanges,
  ) {
    super();
    this.index = index;
    this.tables = content.tables;
    this.tableIndexes = content.tableIndexes;
    this.#nodeChanges = nodeChanges;
  }

  /** Returns the nodes that changed, or whose allocations did, after this index. Undefined if the index is too old. */
  changedNodesSince(index: number): Iterable<string> | undefined {
    return this.#nodeChanges.between(index, this.index);
  }
}

/** The tables after a commit of the write loop, with the changes that produced them. */
interface CommittedTables {
  readonly index: number;
  readonly tables: TableSet;
  readonly tableIndexes: TableIndexes;
  readonly changes: readonly RowChange[];
  readonly operations: readonly CommittedOperation[];
}

/** A read that waits until its result changes after a given index. */
interface BlockingQuery<T> {
  /** Responds once the result's index is greater than this. 0 responds immediately. */
  readonly minIndex: number;
  /** Maximum wait in milliseconds, after which the current result is returned. */
  readonly maxWaitMs: number;
  /** A function is only called if the query has to wait. */
  readonly signal?: AbortSignal | (() => AbortSignal) | undefined;
  /** Runs the read synchronously, adds what it read to the watch set, and returns the result's index. */
  readonly run: (snapshot: StateSnapshot, watch: WatchSet) => { index: number; value: T };
}

/**
 * A callback that runs after each commit to the cluster state, in commit order, with the rows that changed. After a
 * snapshot restore it gets `reset` instead of rows.
 */
export type CommitListener = (commit: {
  readonly index: number;
  readonly changes: readonly RowChange[];
  /** the same changes, as each operation of the batch made them */
  readonly operations: readonly CommittedOperation[];
  readonly reset: boolean;
  readonly snapshot: StateSnapshot;
}) => void;

/**
 * A server's in-memory cluster state. It holds the latest committed tables, and provides snapshots, blocking queries
 * and commit notifications.
 */
export class StateStore {
  readonly freezeRows: boolean;
  readonly #clock: Clock;
  readonly #watches = new WatchHub();
  readonly #indexWaiters = new Set<{ index: number; wake: () => void }>();
  readonly #listeners = new Set<CommitListener>();
  readonly #nodeChanges = new NodeChanges();
  readonly #options: TableOptions;
  #current: StateSnapshot;
  /** Counts restores. A blocking query that started before a restore returns immediately. */
  #generation = 0;
  #restoredIndex = 0;

  constructor(options: TableOptions, dependencies: { clock: Clock }) {
    this.freezeRows = options.freezeRows ?? false;
    this.#options = options;
    this.#clock = dependencies.clock;
    const tables = emptyTables(options.allocLimits);
    this.#current = new StateSnapshot(0, { tables, tableIndexes: {} }, this.#nodeChanges);
  }

  snapshot(): StateSnapshot {
    return this.#current;
  }

  /** The index at which the tables were last replaced, as by a snapshot restore, or 0 if not since the server started. */
  get restoredIndex(): number {
    return this.#restoredIndex;
  }

  /** Newest index in the tables. */
  get index(): number {
    return this.#current.index;
  }

  /** Number of waiting blocking queries. */
  get watchers(): number {
    return this.#watches.size;
  }

  /** Synchronous, right after each commit; must not throw. Returns the function that removes it. */
  onCommit(listener: CommitListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Replaces all tables by an engine's rows. */
  async load(rows: StoredRows): Promise<void> {
    this.replace(rows.index, await this.prepare(rows));
  }

  /** Builds tables for `replace`, without changing the current ones. */
  prepare({ rows }: StoredRows): Promise<LoadedTables> {
    return loadTables(rows, this.#options);
  }

  /** Replaces all tables by those that the engine holds at this index, and wakes every blocking query. */
  replace(index: number, content: LoadedTables): void {
    const first = this.#current.index === 0 && this.#generation === 0;
    this.#nodeChanges.reset(index);
    this.#current = new StateSnapshot(index, content, this.#nodeChanges);
    this.#generation += 1;
    if (!first) this.#restoredIndex = index;
    this.#wakeIndexWaiters();
    this.#watches.notifyAll();
    if (!first) this.#notifyListeners([], [], true);
  }

  /** Applies a batch that the local write loop committed. */
  apply(committed: CommittedTables): void {
    this.#advance(committed.index, committed, committed);
  }

  /** Applies a batch from the engine's stream. Skips known indexes and throws on a gap. */
  applyStored(batch: StoredBatch): void {
    const { index } = this.#current;
    if (batch.index <= index) return;
    if (batch.index !== index + 1) {
      throw new AppError('internal', `state is at index ${index} and got the batch of index ${batch.index}`);
    }
    const tables: MutableTableSet = { ...this.#current.tables };
    const edit = newEdit();
    let { tableIndexes } = this.#current;
    const changes: RowChanges = new Map();
    for (const change of inTableOrder(batch)) {
      if (change.key === tableIndexesKey) {
        tableIndexes = change.value ? (parseJson('meta', change.value) as TableIndexes) : {};
        continue;
      }
      const parsed = parseStoredKey(change.key);
      if (!parsed) continue;
      const { table, key } = parsed;
      const after = change.value === null ? undefined : this.#decode(table, change.value, tables);
      const before = tables[table].rows.get(key) as TableRows[TableName] | undefined;
      changes.set(change.key, { table, key, before, after });
      changeRow(tables, table, { key, before, row: after, edit });
    }
    this.#advance(
      batch.index,
      { tables, tableIndexes },
      { changes: [...changes.values()], operations: [{ name: '', changes }] },
    );
  }

  /** Resolves with a snapshot of at least this index. */
  async snapshotAt(
    index: number,
    options: { signal?: AbortSignal | undefined } = {},
  ): Promise<StateSnapshot> {
    const { signal } = options;
    while (this.#current.index < index) {
      signal?.throwIfAborted();
      await new Promise<void>((resolve) => {
        const waiter = { index, wake: done };
        const set = this.#indexWaiters;
        function done(): void {
          set.delete(waiter);
          signal?.removeEventListener('abort', done);
          resolve();
        }
        set.add(waiter);
        signal?.addEventListener('abort', done, { once: true });
      });
    }
    return this.#current;
  }

  /**
   * Nomad's blocking query: answers when the index of what the query found passes `minIndex`, when the time is up or
   * after a restore. Rejects with `canceled` when the signal aborts.
   */
  async blockingQuery<T>(query: BlockingQuery<T>): Promise<{ index: number; value: T }> {
    const { minIndex, run } = query;
    let { signal } = query;
    const generation = this.#generation;
    const deadlineMs = this.#clock.monotonicMs() + query.maxWaitMs;
    for (;;) {
      const watch = new WatchSet();
      const found = run(this.#current, watch);
      if (minIndex === 0 || found.index > minIndex || this.#generation !== generation) return found;
      const leftMs = deadlineMs - this.#clock.monotonicMs();
      if (leftMs <= 0) return found;
      if (typeof signal === 'function') signal = signal();
      await this.#changeOf(watch, leftMs, signal);
    }
  }

  #changeOf(watch: WatchSet, waitMs: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) {
        reject(canceled());
        return;
      }
      const end = (): void => {
        cancelWatch();
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
      };
      const onAbort = (): void => {
        end();
        reject(canceled());
      };
      const wake = (): void => {
        end();
        resolve();
      };
      const cancelWatch = this.#watches.add(watch, wake);
      const timer = this.#clock.after(waitMs, wake, { unref: true });
      signal?.addEventListener('abort', onAbort, { once: true });
    });
  }

  #decode<N extends TableName>(table: N, value: Uint8Array, tables: TableSet): TableRows[N] {
    const row = decodeRow(table, value, (key) => tables.jobVersions.rows.get(key));
    return this.freezeRows ? deepFreeze(row) : row;
  }

  #advance(
    index: number,
    content: { tables: TableSet; tableIndexes: TableIndexes },
    written: { changes: readonly RowChange[]; operations: readonly CommittedOperation[] },
  ): void {
    const { changes, operations } = written;
    this.#nodeChanges.record(index, changes);
    this.#current = new StateSnapshot(index, content, this.#nodeChanges);
    this.#wakeIndexWaiters();
    this.#watches.notify(changes);
    this.#notifyListeners(changes, operations, false);
  }

  #notifyListeners(
    changes: readonly RowChange[],
    operations: readonly CommittedOperation[],
    reset: boolean,
  ): void {
    if (this.#listeners.size === 0) return;
    const commit = { index: this.#current.index, changes, operations, reset, snapshot: this.#current };
    for (const listener of [...this.#listeners]) {
      try {
        listener(commit);
      } catch (error) {
        // The commit stands whatever a listener does; the bug must still be seen.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }

  #wakeIndexWaiters(): void {
    for (const waiter of [...this.#indexWaiters]) if (waiter.index <= this.#current.index) waiter.wake();
  }
}

function canceled(): AppError {
  return new AppError('canceled', 'the caller gave up waiting');
}

/** Sorts changes so that job versions come before the allocations that refer to them. */
function inTableOrder(batch: StoredBatch): StoredBatch['changes'] {
  const rank = new Map<string, number>(tableNames.map((name, i) => [name, i]));
  const rankOf = (key: string): number => rank.get(parseStoredKey(key)?.table ?? '') ?? -1;
  return batch.changes.toSorted((a, b) => rankOf(a.key) - rankOf(b.key));
}
