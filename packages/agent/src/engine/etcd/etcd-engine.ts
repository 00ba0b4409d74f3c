// SPDX-License-Identifier: MPL-2.0
// The etcd engine, for high availability. Each batch is one transaction that succeeds only if the index is the one that
// the writer expects. See state-keys.ts for the key layout.

import { Readable } from 'node:stream';
import { AppError, type Clock, type Logger, poll, type Random, SerialQueue, TaskSet } from '#base';
import type { GrpcTls } from '#grpc';
import { batchBytes, checkBatch } from '../batch-check.ts';
import { BatchFeed } from '../batch-feed.ts';
import type {
  Batch,
  BatchLimits,
  Change,
  CommitOutcome,
  CommittedBatch,
  Leadership,
  RowsAt,
  SharedEngine,
} from '../contract.ts';
import { damagedSnapshot, decodeRowStream, encodeRowStream } from '../row-stream.ts';
import { EtcdClient } from './client/etcd-client.ts';
import { isOutOfSpace } from './client/etcd-errors.ts';
import { Compaction } from './compaction.ts';
import type { StoredState } from './database/stored-state.ts';
import { Election } from './election/election.ts';
import { batchLimits, defaultRequestLimits, type RequestLimits } from './request-limits.ts';
import { emptyHead, formatHead, parseHead, StateKeys } from './state-keys.ts';
import { restoreRows } from './state-restore.ts';
import { type HeadAt, headAtIndex, rangeMethod, readHead, rowsAt } from './state-view.ts';
import { StateWatch } from './state-watch.ts';
import { transact } from './transact.ts';
import {
  decodeRange,
  encodeRange,
  type KeyOperation,
  type Transaction,
  type TransactionResult,
} from './wire/kv.ts';

/** The endpoints, key prefix and limits of the etcd storage engine. */
interface EtcdEngineOptions {
  /** `https://host:port` */
  readonly endpoints: readonly string[];
  readonly tls?: GrpcTls;
  /** The prefix of this region's keys, ending with a slash. */
  readonly prefix: string;
  /** The limits that etcd was started with. Defaults to etcd's defaults. */
  readonly limits?: RequestLimits;
  /** The leader's lease duration in seconds. etcd grants at least 2. */
  readonly leaseSeconds?: number;
}

/** The services that the etcd storage engine uses. */
interface EtcdEngineDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Rejects if this etcd can never start. */
  readonly fatalError?: Promise<never>;
  /** Reads this member's own copy of the state, which needs no quorum. */
  readonly readOwnCopy?: (() => Promise<StoredState>) | undefined;
  /** Stops whatever was started for this engine. */
  readonly onClosed?: () => Promise<void>;
}

/**
 * Seconds after which an unresponsive leader is replaced. If etcd's own leader is lost with it, add etcd's election (1 to
 * 2 s), after which every lease starts over with one more second. etcd looks for expired leases twice per second.
 */
const defaultLeaseSeconds = 4;

/** Timeout in milliseconds for etcd's first response when the engine opens. After it, opening fails. */
const firstOpenTimeoutMs = 120_000;
/** Delay in milliseconds before logging that the engine is waiting for etcd. */
const waitNoticeMs = 3_000;

/** How long a starting server waits for a quorum before it loads its own copy of the state, in milliseconds. */
const quorumWaitMs = 15_000;

/** Timeout in milliseconds for another server to take over before a planned restart of etcd, which then goes ahead. */
const handOverTimeoutMs = 5_000;

interface Opened {
  readonly feed: BatchFeed;
  readonly watch: StateWatch;
}

/**
 * The server state's storage engine for high availability: commits each batch of writes as one etcd transaction, which
 * is fenced so that a server with stale state can't write.
 */
export class EtcdEngine implements SharedEngine {
  readonly shared = true;
  readonly limits: BatchLimits;
  readonly client: EtcdClient;
  readonly #keys: StateKeys;
  readonly #election: Election;
  readonly #with: EtcdEngineDependencies;
  readonly #tasks: TaskSet;
  readonly #compaction: Compaction;
  readonly #ended = new AbortController();
  #opened: Opened | undefined;
  #followers = 0;
  #stopWatch = (): void => {};
  #head: HeadAt = { ...emptyHead, revision: 0 };
  /** The head that this server last read all rows at, or committed. */
  #reached: HeadAt = this.#head;
  #leads = false;
  /** The index of the last batch that this server committed. */
  #ownIndex = 0;
  /** Serializes commits, opens and restores. */
  readonly #queue = new SerialQueue();

  constructor(options: EtcdEngineOptions, dependencies: EtcdEngineDependencies) {
    this.limits = batchLimits(options.limits ?? defaultRequestLimits, options.prefix);
    this.#with = dependencies;
    this.#keys = new StateKeys(options.prefix);
    this.client = new EtcdClient(options, dependencies);
    this.#tasks = new TaskSet(dependencies.log);
    this.#compaction = new Compaction({
      ...dependencies,
      client: this.client,
      newest: async () => (await readHead(this.client, this.#keys)).revision,
    });
    this.#election = new Election(
      { prefix: this.#keys.leader, leaseSeconds: options.leaseSeconds ?? defaultLeaseSeconds },
      { ...dependencies, client: this.client, onOutOfSpace: () => this.#compaction.urgent() },
    );
  }

  open({ allowStale } = { allowStale: false }): Promise<RowsAt> {
    return this.#queue.run(async () => {
      this.#checkNotClosed();
      const found = this.#opened
        ? await readHead(this.client, this.#keys)
        : await this.#firstRead(allowStale);
      const head = 'rows' in found ? found.head : found;
      this.#learn(head);
      this.#reached = head;
      this.#opened ??= this.#openFeed(head);
      if ('rows' in found) return { index: head.index, rows: found.rows, isStale: true };
      return { index: head.index, rows: rowsAt(this.client, this.#keys, head) };
    });
  }

  commit(batch: Batch): Promise<CommitOutcome> {
    return this.#queue.run(async () => {
      this.#mustBeOpen();
      checkBatch(batch, this.limits);
      return this.#commit(batch);
    });
  }

  async *follow(from: number, signal?: AbortSignal): AsyncGenerator<CommittedBatch> {
    const { feed, watch } = this.#mustBeOpen();
    this.#followers += 1;
    if (this.#followers === 1) {
      if (from >= this.#reached.index) watch.skipTo(this.#reached);
      const stop = new AbortController();
      this.#stopWatch = () => stop.abort();
      this.#tasks.run('watch etcd', (ended) => watch.run(AbortSignal.any([stop.signal, ended])));
    }
    try {
      yield* feed.follow(from, signal);
    } finally {
      this.#followers -= 1;
      if (this.#followers === 0) this.#stopWatch();
    }
  }

  async committedIndex(): Promise<number> {
    this.#mustBeOpen();
    return (await readHead(this.client, this.#keys)).index;
  }

  async *leadership(candidate: string, signal?: AbortSignal): AsyncGenerator<Leadership> {
    this.#mustBeOpen();
    const { signal: closed } = this.#ended;
    const until = signal ? AbortSignal.any([signal, closed]) : closed;
    try {
      for await (const role of this.#election.campaign(candidate, until)) {
        this.#leads = role === 'leader';
        yield role;
      }
    } finally {
      this.#leads = false;
    }
  }

  isRenewing(name: string): Promise<boolean> {
    return this.#election.isRenewing(name);
  }

  leaders(signal?: AbortSignal): AsyncIterable<string> {
    const { signal: closed } = this.#ended;
    return this.#election.leaders(signal ? AbortSignal.any([signal, closed]) : closed);
  }

  transferLeadership(to?: string): Promise<boolean> {
    return this.#election.transfer(to);
  }

  /** If this server leads, lets another take over, and waits briefly until that one has committed. */
  async handOver(): Promise<void> {
    if (!this.#leads || !(await this.#election.transfer(undefined))) return;
    const { clock } = this.#with;
    await poll({ clock }, { everyMs: 50, forMs: handOverTimeoutMs }, async () => {
      await this.#queue.settled();
      return !this.#leads && this.#head.index > this.#ownIndex;
    });
  }

  snapshot(): Readable {
    const view = this.open();
    async function* bytes(): AsyncGenerator<Buffer> {
      yield* encodeRowStream(await view);
    }
    // An error before anybody reads is reported by the read.
    view.catch(() => {});
    return Readable.from(bytes(), { objectMode: false });
  }

  readSnapshot(from: Readable): Promise<RowsAt> {
    return decodeRowStream(from, damagedSnapshot);
  }

  restore(from: Readable): Promise<number> {
    return this.#queue.run(async () => {
      const { feed } = this.#mustBeOpen();
      const source = await this.readSnapshot(from);
      const head = await restoreRows(source, {
        client: this.client,
        keys: this.#keys,
        limits: this.limits,
        random: this.#with.random,
        log: this.#with.log,
      });
      this.#learn(head);
      if (feed.index < head.index) feed.push({ index: head.index, changes: [], reset: true });
      return head.index;
    });
  }

  async close(): Promise<void> {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    this.#opened?.feed.close();
    // Opening may be waiting for an etcd without a quorum.
    if (!this.#opened) this.client.close();
    await this.#election.settled();
    await this.#tasks.stop();
    await this.#queue.settled();
    this.client.close();
    await this.#with.onClosed?.();
  }

  /** Reads the head with a long timeout, since peers may still be starting or this member may be catching up. */
  async #firstRead(allowStale: boolean): Promise<HeadAt | StoredState> {
    const { clock, log, fatalError, readOwnCopy } = this.#with;
    const done = new AbortController();
    const endpoints = this.client.endpoints.join(',');
    const timer = clock.after(waitNoticeMs, () => log.warn('waiting for etcd', { endpoints }), {
      unref: true,
    });
    try {
      const head = readHead(this.client, this.#keys, { timeoutMs: firstOpenTimeoutMs });
      const copy = allowStale && readOwnCopy ? [this.#ownCopy(readOwnCopy, done.signal)] : [];
      return await Promise.race([head, ...copy, ...(fatalError ? [fatalError] : [])]);
    } finally {
      timer.cancel();
      done.abort();
    }
  }

  async #ownCopy(read: () => Promise<StoredState>, signal: AbortSignal): Promise<StoredState> {
    const { clock, log } = this.#with;
    for (;;) {
      await clock.sleep(quorumWaitMs, signal);
      const copy = await read().catch((error: unknown) =>
        log.debug("cannot read etcd's database", { error }),
      );
      if (!copy || signal.aborted) continue;
      log.warn("etcd has no quorum: starting from this server's copy of the state", { index: copy.index });
      return copy;
    }
  }

  async #commit(batch: Batch): Promise<CommitOutcome> {
    // Distinguishes this commit from others at the same index, in case the response is lost.
    const mark = this.#with.random.uuid();
    const before = this.#head;
    for (;;) {
      const generation = this.#head.generation;
      const text = formatHead({ index: batch.index, generation }, mark);
      const transaction = this.#transaction(batch, { generation, text });
      const { succeeded, found, revision } = await this.#send(transaction, text);
      this.#compaction.wrote(revision, batchBytes(batch));
      const now = found[0]?.[0]?.value;
      if (succeeded || now?.toString('utf8') === text) {
        this.#ownIndex = batch.index;
        this.#reached = { index: batch.index, generation, revision };
        this.#learn(this.#reached);
        if (succeeded) this.#feedOwn(batch, { revision, generation });
        return 'committed';
      }
      const head = now ? parseHead(now) : emptyHead;
      if (head.index > batch.index && before.index <= batch.expect) {
        if (text === (await this.#headAt(batch.index, before.revision))) return 'committed';
      }
      const knewRows = head.generation === generation;
      this.#learn({ ...head, revision });
      // Retry if another server's restore only changed the generation.
      if (knewRows || head.index !== batch.expect) return 'fenced';
    }
  }

  /**
   * Finds out who wrote an index after a lost response, when another server has already built on it. A fenced writer
   * writes its changes again, so `fenced` must be accurate.
   */
  #headAt(index: number, revision: number): Promise<string> {
    const { clock } = this.#with;
    return headAtIndex({ index, revision }, { client: this.client, keys: this.#keys, clock });
  }

  /** Pushes an own commit to the feed, unless earlier batches are still in flight. The watch then delivers it in order. */
  #feedOwn({ expect, index, changes }: Batch, at: { revision: number; generation: string }): void {
    const { feed, watch } = this.#mustBeOpen();
    if (feed.index !== expect) return;
    watch.passed(at.revision, at.generation);
    feed.push({ index, changes });
  }

  #transaction(batch: Batch, to: { readonly generation: string; readonly text: string }): Transaction {
    const { head } = this.#keys;
    // etcd rejects a transaction with a duplicate key.
    const newest = new Map(batch.changes.map((change) => [change.key, change]));
    const operations = Array.from(newest.values(), ({ key, value }: Change): KeyOperation => {
      const stored = this.#keys.row(to.generation, key);
      return value === null ? { delete: stored } : { put: stored, value };
    });
    operations.push({ put: head, value: to.text });
    const guards = this.#keys.headIs({ index: batch.expect, generation: to.generation });
    return { guards, operations, otherwise: [{ range: { key: head } }] };
  }

  async #send(transaction: Transaction, text: string): Promise<TransactionResult> {
    try {
      return await transact(this.client, transaction);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      this.#compaction.urgent();
      // The write that fills etcd is applied, but still returns this error.
      const now = await this.client.call(rangeMethod, encodeRange({ key: this.#keys.head }));
      const { rows, revision } = decodeRange(now);
      if (rows[0]?.value.toString('utf8') === text) return { succeeded: true, revision, found: [] };
      throw new AppError(
        'unavailable',
        'etcd takes no more writes: its database has reached its quota. Old revisions are compacted within a minute; if that is not enough, raise the quota. An external etcd also needs "etcdctl defrag" and "etcdctl alarm disarm"',
        { reason: 'write-refused', cause: error },
      );
    }
  }

  #openFeed(from: HeadAt): Opened {
    const { clock, log } = this.#with;
    const feed = new BatchFeed(from.index);
    const onHead = (head: HeadAt): void => this.#learn(head);
    const watch = new StateWatch(from, { client: this.client, keys: this.#keys, feed, clock, log, onHead });
    this.#tasks.run('compact etcd', (signal) => this.#compaction.run(() => this.#leads, signal));
    return { feed, watch };
  }

  /** Advances the known head. It never moves back, since a watch event may be older than the last response. */
  #learn(head: HeadAt): void {
    if (head.index >= this.#head.index) this.#head = head;
  }

  #checkNotClosed(): void {
    if (this.#ended.signal.aborted) throw new AppError('unavailable', 'the state engine is closed');
  }

  #mustBeOpen(): Opened {
    this.#checkNotClosed();
    if (!this.#opened) throw new AppError('unavailable', 'the state engine is not open');
    return this.#opened;
  }
}
