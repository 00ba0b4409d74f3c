// SPDX-License-Identifier: MPL-2.0
// Simulates a storage engine that several servers share, with leader election and network partitions.

import type { Readable } from 'node:stream';
import { AppError, systemClock } from '#base';
import {
  type Batch,
  type CommitOutcome,
  type CommittedBatch,
  type Leadership,
  MemoryEngine,
  type RowsAt,
  type SharedEngine,
} from '#engine';

/** The faults to inject into the in-memory storage engine that several test servers share. */
export interface SharedEnginesOptions {
  /** Delay before other servers receive a commit, in milliseconds. */
  readonly lagMs?: number;
  /** Deliberately broken: `committedIndex` always returns 0, so followers appear up to date. */
  readonly lies?: boolean;
}

/**
 * An in-memory storage engine with leader election that several test servers share, each through its own connection.
 * The first reachable candidate leads.
 */
export class SharedEngines {
  readonly store = new MemoryEngine();
  readonly options: SharedEnginesOptions;
  readonly #candidates: SharedEngineConnection[] = [];

  constructor(options: SharedEnginesOptions = {}) {
    this.options = options;
  }

  engine(): SharedEngineConnection {
    return new SharedEngineConnection(this);
  }

  get leader(): SharedEngineConnection | undefined {
    return this.#candidates[0];
  }

  stand(engine: SharedEngineConnection): void {
    if (this.#candidates.includes(engine)) return;
    this.#candidates.push(engine);
    this.#notify();
  }

  withdraw(engine: SharedEngineConnection): void {
    const at = this.#candidates.indexOf(engine);
    if (at < 0) return;
    this.#candidates.splice(at, 1);
    this.#notify();
  }

  /** Makes `to` the leader, or by default the longest-waiting candidate. */
  transfer(to: string | undefined): boolean {
    const at = to === undefined ? 1 : this.#candidates.findIndex((each) => each.candidate === to);
    const [next] = at < 0 ? [] : this.#candidates.splice(at, 1);
    if (!next) return false;
    this.#candidates.unshift(next);
    this.#notify();
    return true;
  }

  #notify(): void {
    for (const candidate of this.#candidates) candidate.wake();
  }
}

/**
 * One test server's connection to the in-memory storage engine that it shares with others, which a test can partition
 * and heal.
 */
export class SharedEngineConnection implements SharedEngine {
  readonly shared = true;
  readonly #hub: SharedEngines;
  readonly #closed = new AbortController();
  #reachable = Promise.withResolvers<void>();
  #link = new AbortController();
  #wake = (): void => {};
  candidate = '';

  constructor(hub: SharedEngines) {
    this.#hub = hub;
    this.#reachable.resolve();
  }

  get limits(): MemoryEngine['limits'] {
    return this.#hub.store.limits;
  }

  /** Partitions this server from the engine, so that another is elected. With `unaware`, it still believes that it leads. */
  cut(options: { readonly unaware?: boolean } = {}): void {
    this.#reachable = Promise.withResolvers();
    this.#link.abort();
    this.#hub.withdraw(this);
    if (!options.unaware) this.wake();
  }

  heal(): void {
    this.#link = new AbortController();
    this.#reachable.resolve();
    this.#hub.stand(this);
    this.wake();
  }

  wake(): void {
    this.#wake();
  }

  async open(): Promise<RowsAt> {
    await this.#through();
    return await this.#hub.store.open();
  }

  async commit(batch: Batch): Promise<CommitOutcome> {
    await this.#through();
    return await this.#hub.store.commit(batch);
  }

  async *follow(from: number, signal?: AbortSignal): AsyncGenerator<CommittedBatch> {
    await this.#through();
    const link = this.#link.signal;
    const ends = [this.#closed.signal, link, ...(signal ? [signal] : [])];
    const { lagMs = 0 } = this.#hub.options;
    for await (const batch of this.#hub.store.follow(from, AbortSignal.any(ends))) {
      if (lagMs > 0) await systemClock.sleep(lagMs);
      yield batch;
    }
    if (link.aborted) throw new AppError('unavailable', 'the engine can not be reached');
  }

  async committedIndex(): Promise<number> {
    await this.#through();
    return this.#hub.options.lies ? 0 : await this.#hub.store.committedIndex();
  }

  async *leaders(): AsyncGenerator<string> {
    yield this.#hub.leader?.candidate ?? '';
  }

  async transferLeadership(to?: string): Promise<boolean> {
    return this.#hub.transfer(to);
  }

  async *leadership(candidate: string, signal?: AbortSignal): AsyncGenerator<Leadership> {
    const over = AbortSignal.any([this.#closed.signal, ...(signal ? [signal] : [])]);
    this.candidate = candidate;
    over.addEventListener('abort', () => this.wake());
    this.#hub.stand(this);
    let role: Leadership | undefined;
    while (!over.aborted) {
      const now = this.#hub.leader === this ? 'leader' : 'follower';
      if (now === role) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      role = now;
      yield now;
    }
    this.#hub.withdraw(this);
  }

  snapshot(): Readable {
    return this.#hub.store.snapshot();
  }
  readSnapshot(from: Readable): Promise<RowsAt> {
    return this.#hub.store.readSnapshot(from);
  }
  restore(from: Readable): Promise<number> {
    return this.#hub.store.restore(from);
  }

  async close(): Promise<void> {
    this.#closed.abort(new AppError('unavailable', 'the engine is closed'));
    this.#reachable.resolve();
    this.#hub.withdraw(this);
  }

  async #through(): Promise<void> {
    await this.#reachable.promise;
    this.#closed.signal.throwIfAborted();
  }
}
