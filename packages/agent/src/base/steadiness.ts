// SPDX-License-Identifier: MPL-2.0
// Detects whether the wall clock has run without jumps for a while. Code that deletes data by date checks this first,
// because data may only seem expired after a jump.

import type { Clock } from './clock.ts';

/** A step that counts. Milliseconds. */
const stepMs = 5 * 60_000;
/** After a step nothing is deleted by its date for so long. Milliseconds. */
const pauseMs = 3_600_000;

export class Steadiness {
  readonly #clock: Pick<Clock, 'nowMs' | 'monotonicMs'>;
  /** wall clock minus monotonic clock */
  #offsetMs: number;
  #sinceMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'nowMs' | 'monotonicMs'>) {
    this.#clock = clock;
    this.#offsetMs = clock.nowMs() - clock.monotonicMs();
  }

  /** False: it was set within the last hour, or since somebody asked last. */
  get holds(): boolean {
    const monotonicMs = this.#clock.monotonicMs();
    const offsetMs = this.#clock.nowMs() - monotonicMs;
    if (Math.abs(offsetMs - this.#offsetMs) > stepMs) this.#sinceMs = monotonicMs;
    this.#offsetMs = offsetMs;
    return monotonicMs - this.#sinceMs >= pauseMs;
  }
}
