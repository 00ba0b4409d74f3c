// SPDX-License-Identifier: MPL-2.0
// The one writer. Operations run one after another on the newest tables; all that came while the last batch was being
// committed go into the next one, so many writes share one flush.
//
// Each batch gets the next index, and so does every row it writes: CreateIndex and ModifyIndex are the batch's. While a
// batch is being committed the next one is filled on top of it; if the commit fails, the operations of the next
// batch run again. So an operation must be a pure function of its transaction and its arguments.

import { AppError, type Clock, type Logger, type Metrics } from '#base';
import { OpenBatch, type PendingWrite } from './batch.ts';
import type { StateEngine } from './state-engine.ts';
import type { StateStore } from './store.ts';
import type { Tx } from './tx.ts';

/**
 * A write to the state, as a pure, synchronous function of the transaction. It must not use the clock or randomness,
 * and may run more than once.
 */
export type Operation<T> = (tx: Tx) => T;

/** A committed state operation's return value and index. */
interface WriteResult<T> {
  /** The index of the write's batch, or the latest index if nothing was written. */
  readonly index: number;
  readonly result: T;
}

/** Queue and batch size limits of the write loop, which commits all of a server's state changes. */
export interface WriteLoopOptions {
  /** Maximum number of queued writes. Further ones fail with `limit`. */
  readonly maxQueued?: number;
  /** A batch is closed at this many rows. Larger: fewer flushes, longer pauses of the event loop. */
  readonly targetChanges?: number;
}

/** Services that the write loop needs. */
interface WriteLoopDependencies {
  readonly engine: Pick<StateEngine, 'commit' | 'limits'>;
  readonly store: StateStore;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Called when another server has committed. The loop has then rejected all writes and stopped. */
  readonly onFenced?: () => void;
  /** Called when the engine has failed to commit a batch. */
  readonly onFailed?: (error: AppError) => void;
}

/** Default maximum number of writes queued for the write loop. Further ones fail with a `limit` error. */
const defaultMaxQueued = 8192;
/** Default number of changed rows at which a batch is closed and the next one begins. */
const defaultTargetChanges = 1000;
/** Rows written before the write loop yields to the event loop, about 5 ms of work. */
const rowsPerTurn = 200;
/**
 * Maximum number of rows from other writes that may overtake a bulk write. After that, the next part of the bulk write
 * runs.
 */
const maxOvertakingRows = 2_000;
/** Rows of a batch reserved for each allocation. */
const rowsPerAlloc = 4;

type Phase = 'running' | 'paused' | 'stopping' | 'stopped';

/**
 * The single writer of a server's cluster state: it runs queued writes in order and commits them to the storage engine
 * in batches.
 */
export class WriteLoop {
  readonly #maxQueued: number;
  readonly #targetChanges: number;
  readonly #deps: WriteLoopDependencies;
  #phase: Phase = 'stopped';
  #queue: PendingWrite[] = [];
  /** Slices of large writes, which yield to other writes. */
  #bulk: PendingWrite[] = [];
  /** rows since the last pause */
  #written = 0;
  /** rows of the queue since a bulk write had its turn, while one waited */
  #overtaken = 0;
  #filling: OpenBatch | undefined;
  #inFlight: OpenBatch | undefined;
  #drainDue = false;
  #pauseDue = false;
  #idleWaiters: (() => void)[] = [];

  constructor(options: WriteLoopOptions, dependencies: WriteLoopDependencies) {
    this.#maxQueued = options.maxQueued ?? defaultMaxQueued;
    this.#targetChanges = Math.min(
      options.targetChanges ?? defaultTargetChanges,
      dependencies.engine.limits.maxChanges,
    );
    this.#deps = dependencies;
  }

  /** The store must hold everything the engine has. */
  start(): Promise<void> {
    this.#phase = 'running';
    return Promise.resolve();
  }

  /** Rejects new writes and waits for the accepted ones. */
  async stop(): Promise<void> {
    if (this.#phase === 'stopped') return;
    this.#phase = 'stopping';
    await this.#idle();
    this.#phase = 'stopped';
  }

  /** Whether this server currently accepts writes. */
  get accepts(): boolean {
    return this.#phase === 'running' || this.#phase === 'paused';
  }

  /** Rejects all queued writes, and fails the batch in flight with an unknown outcome. */
  abandon(): void {
    this.#inFlight?.reject(unknownOutcome());
    this.#requeueFilling();
    const queue = [...this.#queue, ...this.#bulk];
    this.#bulk = [];
    this.#queue = [];
    for (const pending of queue) pending.reject(notWriting());
    this.#wakeIdle();
  }

  /** Maximum number of allocations per write on this engine, allowing for their related rows. */
  get maxAllocs(): number {
    return Math.max(1, Math.floor(this.#deps.engine.limits.maxChanges / rowsPerAlloc));
  }

  /** Writes that wait or are being committed. */
  get depth(): number {
    return this.#waiting + (this.#filling?.members.length ?? 0) + (this.#inFlight?.members.length ?? 0);
  }

  /** Whether a small write would have to wait for others. */
  get isBehind(): boolean {
    return this.#queue.length > 1;
  }

  get #waiting(): number {
    return this.#bulk.length + this.#queue.length;
  }

  /**
   * Runs the operation and resolves once its rows are durable and in the tables. `bulk`: a part of a large write; those
   * keep their order, and others that come meanwhile go first.
   */
  write<T>(
    name: string,
    operation: Operation<T>,
    { bulk = false }: { readonly bulk?: boolean } = {},
  ): Promise<WriteResult<T>> {
    if (this.#phase === 'stopping' || this.#phase === 'stopped') return Promise.reject(notWriting());
    if (this.#waiting >= this.#maxQueued) {
      this.#deps.metrics.incr('nomad.nomad.write_loop.refused');
      return Promise.reject(
        new AppError('limit', `too many writes are waiting (${this.#maxQueued}): try again in a moment`),
      );
    }
    return new Promise((resolve, reject) => {
      (bulk ? this.#bulk : this.#queue).push({
        name,
        operation,
        resolve: (index, result) => resolve({ index, result: result as T }),
        reject,
      });
      this.#scheduleDrain();
    });
  }

  /** Runs work while no batch is being committed, for a restore. Writes wait meanwhile. */
  async pauseWhile<T>(work: () => Promise<T>): Promise<T> {
    if (this.#phase === 'paused')
      throw new AppError('unavailable', 'another restore or import is running, so nothing was changed');
    if (this.#phase !== 'running') throw notWriting();
    this.#phase = 'paused';
    try {
      if (this.#inFlight) await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));
      this.#requeueFilling();
      return await work();
    } finally {
      // Stopping or being fenced meanwhile wins.
      if ((this.#phase as Phase) === 'paused') this.#phase = 'running';
      this.#scheduleDrain();
    }
  }

  async #idle(): Promise<void> {
    while (this.depth > 0) await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));
  }

  #scheduleDrain(): void {
    if (this.#drainDue) return;
    this.#drainDue = true;
    // Writes of one turn of the event loop share a batch.
    queueMicrotask(() => {
      this.#drainDue = false;
      this.#drain();
    });
  }

  #drain(): void {
    if (this.#phase === 'paused' || this.#phase === 'stopped') return;
    this.#fill();
    if (this.#inFlight || !this.#filling) return;
    const batch = this.#filling;
    this.#filling = undefined;
    this.#inFlight = batch;
    // Owned by #inFlight; every outcome is handled inside.
    void this.#commit(batch);
  }

  /** Runs queued operations until it is time to yield to the event loop. */
  #fill(): void {
    while (!this.#pauseDue && this.#waiting > 0) {
      if (this.#written >= rowsPerTurn) {
        this.#pause();
        return;
      }
      const isBulk =
        this.#bulk.length > 0 && (this.#queue.length === 0 || this.#overtaken >= maxOvertakingRows);
      const queue = isBulk ? this.#bulk : this.#queue;
      this.#filling ??= this.#newBatch();
      const before = this.#filling.size;
      // Keep half of the batch free for small writes.
      if (isBulk && before >= this.#targetChanges / 2) return;
      if (this.#filling.run(queue[0] as PendingWrite) === 'full') return;
      queue.shift();
      const rows = this.#filling.size - before;
      this.#written += rows;
      this.#overtaken = isBulk || this.#bulk.length === 0 ? 0 : this.#overtaken + Math.max(1, rows);
    }
  }

  #pause(): void {
    this.#pauseDue = true;
    setImmediate(() => {
      this.#pauseDue = false;
      this.#written = 0;
      this.#drain();
    });
  }

  #newBatch(): OpenBatch {
    const { store, engine } = this.#deps;
    const below = this.#inFlight ?? store.snapshot();
    return new OpenBatch({
      index: below.index + 1,
      tables: below.tables,
      tableIndexes: this.#inFlight ? this.#inFlight.nextTableIndexes() : store.snapshot().tableIndexes,
      freezeRows: store.freezeRows,
      targetChanges: this.#targetChanges,
      limits: engine.limits,
    });
  }

  async #commit(batch: OpenBatch): Promise<void> {
    const { engine, store, clock, metrics } = this.#deps;
    const startMs = clock.monotonicMs();
    try {
      if (batch.size > 0) {
        const outcome = await engine.commit({
          expect: batch.index - 1,
          index: batch.index,
          changes: batch.stored(),
          grownBytes: batch.grownBytes(),
        });
        const storedMs = clock.monotonicMs();
        metrics.sample('nomad.raft.leader.dispatchLog', storedMs - startMs);
        metrics.gauge('nomad.raft.leader.dispatchNumLogs', batch.operations.length);
        if (outcome === 'fenced') {
          this.#fenced(batch);
          return;
        }
        store.apply({
          index: batch.index,
          tables: batch.tables,
          tableIndexes: batch.nextTableIndexes(),
          changes: batch.changes(),
          operations: batch.operations,
        });
        const appliedMs = clock.monotonicMs();
        metrics.incr('nomad.raft.apply');
        metrics.sample('nomad.raft.fsm.apply', appliedMs - storedMs);
        metrics.sample('nomad.raft.commitTime', appliedMs - startMs);
      }
      this.#settle(batch);
    } catch (error) {
      this.#failed(batch, error);
    } finally {
      this.#wakeIdle();
    }
    this.#drain();
  }

  #settle(batch: OpenBatch): void {
    this.#inFlight = undefined;
    // A batch that wrote nothing gave its index back.
    if (batch.size === 0) this.#requeueFilling();
    batch.resolve(this.#deps.store.index);
  }

  #failed(batch: OpenBatch, error: unknown): void {
    const reason = AppError.from(error);
    this.#deps.log.error('committing a batch failed', { index: batch.index, error: reason });
    this.#deps.onFailed?.(reason);
    this.#inFlight = undefined;
    this.#requeueFilling();
    batch.reject(reason);
  }

  #fenced(batch: OpenBatch): void {
    const { log, onFenced } = this.#deps;
    log.warn('another server committed: stepping down', { index: batch.index });
    this.#phase = 'stopped';
    this.#inFlight = undefined;
    batch.reject(notWriting());
    this.abandon();
    onFenced?.();
  }

  /** Requeues the operations that were built on a batch that did not commit. */
  #requeueFilling(): void {
    if (!this.#filling) return;
    this.#queue = [...this.#filling.members.map((member) => member.pending), ...this.#queue];
    this.#filling = undefined;
  }

  #wakeIdle(): void {
    const waiters = this.#idleWaiters;
    this.#idleWaiters = [];
    for (const wake of waiters) wake();
  }
}

function notWriting(): AppError {
  return new AppError(
    'unavailable',
    'this server does not accept writes: it is not the leader or is stopping',
    { context: { written: false } },
  );
}

function unknownOutcome(): AppError {
  return new AppError(
    'unavailable',
    'this server lost leadership during the write, so its outcome is unknown: check the result before you retry',
  );
}

/**
 * Whether a write failed without effect because this server is not the leader, so that it can be retried on another.
 */
export function wasNotWritten(error: unknown): boolean {
  return error instanceof AppError && error.context['written'] === false;
}
