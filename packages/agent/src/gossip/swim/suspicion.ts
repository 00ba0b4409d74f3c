// SPDX-License-Identifier: MPL-2.0
// The suspicion timer, within which a suspected member must refute. Each independent confirmation shortens it.

import type { QueuedTimer, TimerQueue } from './timer-queue.ts';

/** Parameters of the timer that declares a suspected gossip member dead. */
export interface SuspicionOptions {
  readonly minMs: number;
  readonly maxMs: number;
  /** accusers beside the first after which the time is shortest; 0: it is from the start */
  readonly confirmations: number;
  readonly accuser: string;
}

/** The timer after which a suspected gossip member is declared dead. Confirmations by other members shorten it. */
export class Suspicion {
  readonly #options: SuspicionOptions;
  readonly #timers: TimerQueue;
  readonly #onExpired: () => void;
  readonly #accusers: Set<string>;
  readonly #startMs: number;
  #alarm: QueuedTimer;

  constructor(options: SuspicionOptions, timers: TimerQueue, onExpired: () => void) {
    this.#options = options;
    this.#timers = timers;
    this.#onExpired = onExpired;
    this.#accusers = new Set([options.accuser]);
    this.#startMs = timers.nowMs;
    this.#alarm = timers.after(options.confirmations > 0 ? options.maxMs : options.minMs, onExpired);
  }

  /** True when this is a new accuser whose word still counts. */
  confirm(accuser: string): boolean {
    const { confirmations, minMs, maxMs } = this.#options;
    if (this.#accusers.size > confirmations || this.#accusers.has(accuser)) return false;
    this.#accusers.add(accuser);
    const confirmed = this.#accusers.size - 1;
    const share = Math.log(confirmed + 1) / Math.log(confirmations + 1);
    const totalMs = Math.max(minMs, Math.floor(maxMs - (maxMs - minMs) * share));
    this.#alarm.cancel();
    this.#alarm = this.#timers.after(this.#startMs + totalMs - this.#timers.nowMs, this.#onExpired);
    return true;
  }

  cancel(): void {
    this.#alarm.cancel();
  }
}
