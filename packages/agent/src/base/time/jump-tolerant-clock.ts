// SPDX-License-Identifier: MPL-2.0
// A wall clock that delays accepting clock jumps. A machine's clock can be set wrong by years and corrected minutes
// later. Following it immediately would stop tasks whose deadline seems past, delete data that seems old, and sign
// certificates for the wrong year. So time continues as before for a while, and a jump is accepted only if it persists.

import { uptime } from 'node:os';
import { type Clock, sleepOn, type Timer } from './clock.ts';

/** Jumps up to this many milliseconds are accepted immediately. Certificates tolerate that much skew. */
const smallStepMs = 5 * 60_000;
/** A larger jump is accepted after it has persisted for this many milliseconds. */
const settleMs = 5 * 60_000;
/** All jumps are accepted for this many milliseconds after boot, while the system clock is still being set. */
const bootMs = 5 * 60_000;
/** Rounding tolerance between the nanosecond clock and the wall clock, in milliseconds. */
const roundingMs = 3;

/** The underlying clock, uptime source and jump callback of a clock that delays accepting wall clock jumps. */
export interface JumpTolerantClockDependencies {
  readonly clock: Clock;
  /** Milliseconds since boot, including time spent suspended. */
  readonly uptimeMs?: () => number;
  /** Called once for each jump, before it is accepted. */
  readonly onJump?: (stepMs: number) => void;
}

interface Step {
  readonly offsetMs: number;
  readonly sinceMs: number;
}

/** A `Clock` that ignores a large jump of the system's wall clock until it has persisted for five minutes. */
export class JumpTolerantClock implements Clock {
  readonly #clock: Clock;
  readonly #uptimeMs: () => number;
  readonly #onJump: (stepMs: number) => void;
  /** Accepted offset of the wall clock from the monotonic clock. */
  #offsetMs: number;
  /** The offset for `nowNs`, which must not jitter with rounding. */
  #fineOffsetMs: number;
  /** uptime minus monotonic clock: grows while the machine sleeps */
  #sleptMs: number;
  #step: Step | undefined;

  constructor({
    clock,
    uptimeMs = () => uptime() * 1_000,
    onJump = () => {},
  }: JumpTolerantClockDependencies) {
    this.#clock = clock;
    this.#uptimeMs = uptimeMs;
    this.#onJump = onJump;
    this.#offsetMs = clock.nowMs() - clock.monotonicMs();
    this.#fineOffsetMs = this.#offsetMs;
    this.#sleptMs = uptimeMs() - clock.monotonicMs();
  }

  /** Whether the system clock has jumped and the jump is not yet accepted. */
  get hasPendingJump(): boolean {
    this.nowMs();
    return this.#step !== undefined;
  }

  nowMs(): number {
    const monotonicMs = this.#clock.monotonicMs();
    const wallMs = this.#clock.nowMs();
    const offsetMs = wallMs - monotonicMs;
    if (Math.abs(offsetMs - this.#offsetMs) > smallStepMs && !this.#believes(offsetMs, monotonicMs))
      return Math.floor(monotonicMs + this.#offsetMs);
    this.#offsetMs = offsetMs;
    this.#step = undefined;
    return wallMs;
  }

  nowNs(): number {
    this.nowMs();
    if (Math.abs(this.#fineOffsetMs - this.#offsetMs) > roundingMs) this.#fineOffsetMs = this.#offsetMs;
    return Math.round((this.#clock.monotonicMs() + this.#fineOffsetMs) * 1_000) * 1_000;
  }

  nowIso(): string {
    return new Date(this.nowMs()).toISOString();
  }
  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }
  after(delayMs: number, callback: () => void, options?: { unref?: boolean }): Timer {
    return this.#clock.after(delayMs, callback, options);
  }
  every(intervalMs: number, callback: () => void, options?: { unref?: boolean }): Timer {
    return this.#clock.every(intervalMs, callback, options);
  }
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleepOn(this, delayMs, signal);
  }

  #believes(offsetMs: number, monotonicMs: number): boolean {
    const uptimeMs = this.#uptimeMs();
    const sleptMs = uptimeMs - monotonicMs - this.#sleptMs;
    // Accept a jump during boot, or one that equals the time spent suspended.
    if (uptimeMs < bootMs || Math.abs(offsetMs - this.#offsetMs - sleptMs) <= smallStepMs) {
      this.#sleptMs += sleptMs;
      return true;
    }
    if (!this.#step || Math.abs(offsetMs - this.#step.offsetMs) > smallStepMs) {
      this.#step = { offsetMs, sinceMs: monotonicMs };
      this.#onJump(offsetMs - this.#offsetMs);
      return false;
    }
    return monotonicMs - this.#step.sinceMs >= settleMs;
  }
}
