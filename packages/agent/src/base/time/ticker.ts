// SPDX-License-Identifier: MPL-2.0
// Periodic work that costs nothing while there is none.

import type { Clock, Timer } from './clock.ts';

/** Calls a function at an interval, from when it is woken until the function finds nothing left to do. */
export class Ticker implements Timer {
  readonly #start: () => Timer;
  #timer: Timer | undefined;
  #isWoken = false;
  #isCanceled = false;

  /** @param tick returns whether it needs another call */
  constructor(clock: Clock, intervalMs: number, tick: () => boolean, { unref = true } = {}) {
    const run = (): void => {
      this.#isWoken = false;
      if (!tick() && !this.#isWoken) this.#pause();
    };
    this.#start = () => clock.every(intervalMs, run, { unref });
  }

  /** Makes sure that a call follows within one interval, unless the ticker is canceled. */
  wake(): void {
    this.#isWoken = true;
    if (!this.#isCanceled) this.#timer ??= this.#start();
  }

  cancel(): void {
    this.#isCanceled = true;
    this.#pause();
  }

  #pause(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
