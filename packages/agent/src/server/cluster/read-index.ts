// SPDX-License-Identifier: MPL-2.0
// Consistent reads on any server: ask the engine what is committed, wait until the tables have it, then answer locally.
// Calls that come while a question is under way share the next one: an answer to an earlier question would be too old.

import { AppError, type Clock } from '#base';
import type { Engine } from '#engine';
import type { StateStore } from '#state';

/** For the engine's answer, and for the tables to get there. Milliseconds. */
export const readIndexTimeoutMs = 5_000;

export interface ReadIndexDependencies {
  readonly engine: Pick<Engine, 'committedIndex'>;
  readonly store: StateStore;
  readonly clock: Clock;
}

export class ReadIndex {
  readonly #with: ReadIndexDependencies;
  #running: Promise<number> | undefined;
  #next: Promise<number> | undefined;
  #isSilent = false;

  constructor(dependencies: ReadIndexDependencies) {
    this.#with = dependencies;
  }

  /** The engine has not answered the last question in time. */
  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** Resolves once the tables hold all that was committed before the call. @throws AppError `unavailable` */
  async caughtUp(signal: AbortSignal, timeoutMs = readIndexTimeoutMs): Promise<void> {
    const { clock, store } = this.#with;
    const late = new AbortController();
    const timer = clock.after(timeoutMs, () => late.abort(noLeader()), { unref: true });
    const either = AbortSignal.any([signal, late.signal]);
    try {
      const index = await aborted(either, this.#ask());
      if (store.index < index) await store.snapshotAt(index, { signal: either });
      either.throwIfAborted();
    } catch (error) {
      if (signal.aborted) throw new AppError('canceled', 'the caller gave up waiting');
      if (!late.signal.aborted) throw error;
      // Who comes next asks anew instead of waiting for the same answer.
      this.#running = undefined;
      this.#isSilent = true;
      throw noLeader(error);
    } finally {
      timer.cancel();
    }
  }

  #ask(): Promise<number> {
    if (this.#running === undefined) return this.#start();
    this.#next ??= this.#running.then(
      () => this.#start(),
      () => this.#start(),
    );
    return this.#next;
  }

  #start(): Promise<number> {
    this.#next = undefined;
    const asked = this.#with.engine.committedIndex().catch((error: unknown) => {
      throw noLeader(error);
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

/** Nomad's text: clients try again when they read it. */
export function noLeader(cause?: unknown): AppError {
  return new AppError('unavailable', 'No cluster leader', cause === undefined ? {} : { cause });
}

function aborted<T>(signal: AbortSignal, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}
