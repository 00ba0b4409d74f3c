// SPDX-License-Identifier: MPL-2.0
// A clock whose timers all end with their owner.

import { type Clock, sleepOn, type Timer } from './clock.ts';

/** A `Clock` that calls nothing after `stop`, even timers that their creators never cancel. */
export class StoppableClock implements Clock {
  readonly #clock: Clock;
  readonly #intervals = new Set<Timer>();
  #isStopped = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The time goes on. A pending `sleep` ends only by its signal. */
  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#intervals) timer.cancel();
    this.#intervals.clear();
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }
  nowNs(): number {
    return this.#clock.nowNs();
  }
  nowIso(): string {
    return this.#clock.nowIso();
  }
  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }
  after(delayMs: number, callback: () => void, options?: { unref?: boolean }): Timer {
    return this.#clock.after(delayMs, () => void (this.#isStopped || callback()), options);
  }
  every(intervalMs: number, callback: () => void, options?: { unref?: boolean }): Timer {
    const timer = this.#clock.every(intervalMs, callback, options);
    if (this.#isStopped) timer.cancel();
    else this.#intervals.add(timer);
    return {
      cancel: () => {
        this.#intervals.delete(timer);
        timer.cancel();
      },
    };
  }
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleepOn(this, delayMs, signal);
  }
}
