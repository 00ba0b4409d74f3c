// SPDX-License-Identifier: MPL-2.0
// Keeps a follower's tables up to date from the engine's stream of batches.

import { AppError, type Clock, type Logger, TaskSet } from '#base';
import type { StateEngine } from './state-engine.ts';
import type { StateStore } from './store.ts';

export interface StateFollowerDependencies {
  readonly engine: Pick<StateEngine, 'open' | 'follow'>;
  readonly store: StateStore;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Pause after the stream broke. Milliseconds. */
const retryMs = 500;

/**
 * Applies the engine's committed batches to the tables. Runs only while this server is not the writer, since the tables
 * have one writer at a time.
 */
export class StateFollower {
  readonly #with: StateFollowerDependencies;
  readonly #tasks: TaskSet;

  constructor(dependencies: StateFollowerDependencies) {
    this.#with = dependencies;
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
    const { clock, log, store } = this.#with;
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
        // Too far behind: the batches in between are gone, the rows are not. A gap is mended in the same way.
        stale = stale || code === 'conflict' || code === 'internal';
        if (code === 'conflict') continue;
        log.warn('stream of commits broke', { index: store.index, error });
        await clock.sleep(retryMs, signal);
      }
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { engine, store } = this.#with;
    for await (const batch of engine.follow(store.index, signal)) {
      if (batch.reset) await this.#reload(batch.index);
      else store.applyStored(batch);
    }
  }

  /** Unless somebody has done it already. */
  async #reload(index: number): Promise<void> {
    const { engine, store, log } = this.#with;
    if (store.index >= index) return;
    log.info('reading all state again', { index });
    await store.load(await engine.open());
  }
}
