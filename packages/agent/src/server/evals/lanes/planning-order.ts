// SPDX-License-Identifier: MPL-2.0
// Workers that plan at the same time all want the fullest nodes, and all plans but the first are then refused there and made
// again. They share one thread, so they plan one by one for a while after a refusal: that costs only the waits for commits.

import type { Clock } from '#base';

/** Workers plan one by one for so long after a plan was refused in part, in milliseconds. */
export const oneByOneMs = 30_000;
/** Longest wait for the others, in milliseconds: then a worker plans beside the one that takes so long. */
export const maxPlanningWaitMs = 1_000;

export class PlanningOrder {
  readonly #clock: Clock;
  /** those that wait, the first one first */
  readonly #waiting = new Set<() => void>();
  #planning = 0;
  #refusedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  planWasRefused(): void {
    this.#refusedMs = this.#clock.monotonicMs();
  }

  /** Runs the work: at once, or after those before it. */
  async take<T>(work: () => Promise<T>): Promise<T> {
    const mustWait = this.#planning > 0 && this.#clock.monotonicMs() - this.#refusedMs < oneByOneMs;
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
