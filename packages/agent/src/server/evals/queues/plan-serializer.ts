// SPDX-License-Identifier: MPL-2.0
// Concurrent workers all choose the fullest nodes, so all plans but the first conflict. Since workers share one thread,
// serializing them after a conflict only costs the waits for commits.

import type { Clock } from '#base';

/** How long scheduler workers run one at a time after a plan is partially rejected, in milliseconds. */
export const serialPlanningMs = 30_000;
/**
 * Maximum time that a scheduler worker waits for its turn after a plan conflict before it plans concurrently with the
 * others anyway, in milliseconds.
 */
export const maxPlanningWaitMs = 1_000;

/** Runs scheduler workers one at a time for a while after a plan conflict. */
export class PlanSerializer {
  readonly #clock: Clock;
  /** Waiting workers, in arrival order. */
  readonly #waiting = new Set<() => void>();
  #planning = 0;
  #refusedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  recordConflict(): void {
    this.#refusedMs = this.#clock.monotonicMs();
  }

  /** Runs the work immediately or, after a recent conflict, once earlier work is done. */
  async take<T>(work: () => Promise<T>): Promise<T> {
    const mustWait = this.#planning > 0 && this.#clock.monotonicMs() - this.#refusedMs < serialPlanningMs;
    if (mustWait) await this.#wait();
    else this.#planning += 1;
    try {
      return await work();
    } finally {
      this.#planning -= 1;
      const [next] = this.#waiting;
      if (this.#planning === 0) next?.();
    }
  }

  #wait(): Promise<void> {
    return new Promise((resolve) => {
      const begin = (): void => {
        timer.cancel();
        this.#waiting.delete(begin);
        this.#planning += 1;
        resolve();
      };
      const timer = this.#clock.after(maxPlanningWaitMs, begin);
      this.#waiting.add(begin);
    });
  }
}
