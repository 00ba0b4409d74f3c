// SPDX-License-Identifier: MPL-2.0
// Decides how long to wait for an agent. The time that it needs for its own startup does not count as waiting for servers.

import { AppError, type Clock } from '#base';

/** Creates the error of a readiness check for an agent that is not ready for a reason of its own. */
export function stillStarting(reason: string): AppError {
  return new AppError('unavailable', reason, { context: { starting: true } });
}

/** The deadline for an agent to become ready: `timeoutMs` after its own startup, and at most `startTimeoutMs` in total. */
export class ReadinessDeadline {
  /** Whether the last failed check reported that the agent itself is still starting. */
  isStarting = false;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #latestMs: number;
  #deadlineMs: number;

  constructor(clock: Clock, limits: { readonly timeoutMs: number; readonly startTimeoutMs?: number }) {
    this.#clock = clock;
    this.#timeoutMs = limits.timeoutMs;
    this.#deadlineMs = clock.monotonicMs() + limits.timeoutMs;
    this.#latestMs = clock.monotonicMs() + Math.max(limits.timeoutMs, limits.startTimeoutMs ?? 0);
  }

  recordFailure(error: unknown): void {
    this.isStarting = AppError.from(error).context['starting'] === true;
    if (this.isStarting)
      this.#deadlineMs = Math.min(this.#latestMs, this.#clock.monotonicMs() + this.#timeoutMs);
  }

  get hasPassed(): boolean {
    return this.#clock.monotonicMs() > this.#deadlineMs;
  }
}
