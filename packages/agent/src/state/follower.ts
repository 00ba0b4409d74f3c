// SPDX-License-Identifier: MPL-2.0
// Keeps a follower's tables up to date from the engine's stream of batches.

import { AppError, type Clock, type Logger, TaskSet } from '#base';
import type { StateEngine } from './state-engine.ts';
import type { StateStore } from './store.ts';

/** The services that `StateFollower` needs to keep a follower server's state up to date from the storage engine. */
export interface StateFollowerDependencies {
  readonly engine: Pick<StateEngine, 'open' | 'follow'>;
  readonly store: StateStore;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Delay before reconnecting to the commit stream, in milliseconds. */
const retryMs = 500;

/**
 * Keeps a follower server's in-memory cluster state current by applying the storage engine's commits. It runs only
 * while this server does not write the state itself.
 */
export class StateFollower {
  readonly #deps: StateFollowerDependencies;
  readonly #tasks: TaskSet;

  constructor(dependencies: StateFollowerDependencies) {
    this.#deps = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  /** The store must have been loaded. */
  start(): Promise<void> {
    this.#tasks.run('follow state', (signal) => this.#keepFollowing(signal));
    return Promise.resolve();
  }

  stop(): Promise<void> {
    return this.#tasks.stop();
  }

  async #keepFollowing(signal: AbortSignal): Promise<void> {
    const { clock, log, store } = this.#deps;
    let stale = false;
    while (!signal.aborted) {
      try {
        if (stale) await this.#reload(store.index + 1);
        stale = false;
        await this.#follow(signal);
        return;
      } catch (error) {
        if (signal.aborted) return;
        const { code } = AppError.from(error);
        // If the missed batches were compacted, or there is a gap, reload all rows.
        stale = stale || code === 'conflict' || code === 'internal';
        if (code === 'conflict') continue;
        log.warn('commit stream interrupted', { index: store.index, error });
        await clock.sleep(retryMs, signal);
      }
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { engine, store } = this.#deps;
    for await (const batch of engine.follow(store.index, signal)) {
      if (batch.reset) await this.#reload(batch.index);
      else store.applyStored(batch);
    }
  }

  /** Reloads the whole state, unless the store has already reached the index. */
  async #reload(index: number): Promise<void> {
    const { engine, store, log } = this.#deps;
    if (store.index >= index) return;
    log.info('reloading the state', { index });
    await store.load(await engine.open());
  }
}
