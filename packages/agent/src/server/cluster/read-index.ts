// SPDX-License-Identifier: MPL-2.0
// Consistent reads on any server: fetch the committed index, wait for the tables to reach it, then read locally. Calls
// that arrive during a fetch share the next one, since the current result could predate them.

import { AppError, type Clock, unlessAborted } from '#base';
import type { Engine } from '#engine';
import type { StateStore } from '#state';

/** Timeout for a consistent read to fetch and reach the committed index, in milliseconds. */
export const readIndexTimeoutMs = 5_000;

/**
 * The storage engine, state store and clock that a server needs to catch up with the committed index before a
 * consistent read.
 */
export interface ReadIndexDependencies {
  readonly engine: Pick<Engine, 'committedIndex'>;
  readonly store: StateStore;
  readonly clock: Clock;
}

/**
 * Makes a server's local reads consistent by waiting until its in-memory state reaches the storage engine's committed
 * index.
 */
export class ReadIndex {
  readonly #deps: ReadIndexDependencies;
  #running: Promise<number> | undefined;
  #next: Promise<number> | undefined;
  #isSilent = false;

  constructor(dependencies: ReadIndexDependencies) {
    this.#deps = dependencies;
  }

  /** Whether the last request to the engine timed out. */
  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** Resolves once the tables include everything committed before the call. @throws AppError `unavailable` */
  async caughtUp(signal: AbortSignal, timeoutMs = readIndexTimeoutMs): Promise<void> {
    const { clock, store } = this.#deps;
    const late = new AbortController();
    const timer = clock.after(timeoutMs, () => late.abort(noLeaderError()), { unref: true });
    const either = AbortSignal.any([signal, late.signal]);
    try {
      const index = await unlessAborted(this.#fetchIndex(), either);
      if (store.index < index) await store.snapshotAt(index, { signal: either });
      either.throwIfAborted();
    } catch (error) {
      if (signal.aborted) throw new AppError('canceled', 'the caller gave up waiting');
      if (!late.signal.aborted) throw error;
      // The next caller starts a new request instead of waiting for this one.
      this.#running = undefined;
      this.#isSilent = true;
      throw noLeaderError(error);
    } finally {
      timer.cancel();
    }
  }

  #fetchIndex(): Promise<number> {
    if (this.#running === undefined) return this.#start();
    this.#next ??= this.#running.then(
      () => this.#start(),
      () => this.#start(),
    );
    return this.#next;
  }

  #start(): Promise<number> {
    this.#next = undefined;
    const asked = this.#deps.engine.committedIndex().catch((error: unknown) => {
      throw noLeaderError(error);
    });
    this.#running = asked;
    asked.then(
      () => {
        this.#isSilent = false;
      },
      () => {},
    );
    const over = (): void => {
      if (this.#running === asked) this.#running = undefined;
    };
    asked.then(over, over);
    return asked;
  }
}

/** Creates Nomad's "No cluster leader" error, which clients recognize and retry. */
export function noLeaderError(cause?: unknown): AppError {
  return new AppError('unavailable', 'No cluster leader', cause === undefined ? {} : { cause });
}
