// SPDX-License-Identifier: MPL-2.0
// Refreshes cached results from the servers without making callers wait out an outage. An RPC takes seconds to fail,
// which is longer than DNS resolvers and health checkers wait.

import { AppError, type Clock } from '#base';

/** Milliseconds after a failed refresh during which callers get the cached result without waiting. */
const outageMemoryMs = 2_000;

/** Whether an agent's RPC failed because no server responded. */
export function isOutage(error: unknown): boolean {
  const { code } = AppError.from(error);
  return code === 'unavailable' || code === 'timeout';
}

interface RefreshState {
  /** The number of refreshes in progress that nobody waits for. */
  background: number;
  /** When the last refresh found no server, in monotonic milliseconds. Undefined if a server responded. */
  failedAtMs: number | undefined;
}

/**
 * Refreshes an agent's cached RPC results from the servers, and continues in the background when they do not
 * respond in time, so that callers don't wait out an outage.
 */
export class CacheRefresher {
  readonly #waitMs: number;
  readonly #clock: Clock;
  /** By entry, so that an unreachable datacenter does not affect the results of others. */
  readonly #states = new WeakMap<object, RefreshState>();

  /** @param waitMs how long a caller waits for the servers before it uses the cached result */
  constructor(waitMs: number, clock: Clock) {
    this.#waitMs = waitMs;
    this.#clock = clock;
  }

  /**
   * Runs `update`, which must store its result itself. Resolves when it finishes, or earlier if the servers are
   * unavailable. Rejects if they respond in time with an error.
   */
  async refresh(entry: object, update: () => Promise<unknown>): Promise<void> {
    const state = this.#states.get(entry) ?? { background: 0, failedAtMs: undefined };
    this.#states.set(entry, state);
    if (state.background > 0) return;
    const isDown =
      state.failedAtMs !== undefined && this.#clock.monotonicMs() - state.failedAtMs < outageMemoryMs;
    const attempt = this.#attempt(state, update);
    if (!isDown && (await this.#finishesInTime(attempt))) return;
    state.background += 1;
    const end = (): void => {
      state.background -= 1;
    };
    attempt.then(end, end);
  }

  async #attempt(state: RefreshState, update: () => Promise<unknown>): Promise<void> {
    state.failedAtMs = undefined;
    try {
      await update();
    } catch (error) {
      if (!isOutage(error)) throw error;
      state.failedAtMs = this.#clock.monotonicMs();
    }
  }

  async #finishesInTime(attempt: Promise<void>): Promise<boolean> {
    const late = Promise.withResolvers<boolean>();
    const timer = this.#clock.after(this.#waitMs, () => late.resolve(false), { unref: true });
    try {
      return await Promise.race([attempt.then(() => true), late.promise]);
    } finally {
      timer.cancel();
    }
  }
}
