// SPDX-License-Identifier: MPL-2.0
// Detects whether the wall clock has run without jumps for a while. Code that deletes data by date checks this first,
// because data may only seem expired after a jump.

import type { Clock } from './clock.ts';

/** Smallest change of the wall clock that counts as a jump, in milliseconds. */
const stepMs = 5 * 60_000;
/** How long the clock counts as unstable after a jump, in milliseconds. */
const pauseMs = 3_600_000;

/** Detects jumps of the wall clock by comparing it with the monotonic clock. */
export class ClockJumpDetector {
  readonly #clock: Pick<Clock, 'nowMs' | 'monotonicMs'>;
  /** wall clock minus monotonic clock */
  #offsetMs: number;
  #sinceMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'nowMs' | 'monotonicMs'>) {
    this.#clock = clock;
    this.#offsetMs = clock.nowMs() - clock.monotonicMs();
  }

  /** False for an hour after a jump is detected. Jumps are detected when this is read. */
  get isStable(): boolean {
    const monotonicMs = this.#clock.monotonicMs();
    const offsetMs = this.#clock.nowMs() - monotonicMs;
    if (Math.abs(offsetMs - this.#offsetMs) > stepMs) this.#sinceMs = monotonicMs;
    this.#offsetMs = offsetMs;
    return monotonicMs - this.#sinceMs >= pauseMs;
  }
}
