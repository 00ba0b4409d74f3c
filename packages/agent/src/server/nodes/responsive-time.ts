// SPDX-License-Identifier: MPL-2.0
// Measures time without the periods in which this process was too busy to read from its sockets. A node's silence in
// such a period says nothing about the node.

import type { Clock } from '#base';

/** How late a tick may be before the delay counts as a stall, in milliseconds. */
const jitterMs = 100;
/** A stall of this many milliseconds makes clients give up on their heartbeats and retry. */
const longStallMs = 2_500;
/** Time that clients get to retry after the longest stalls, in milliseconds. They back off for up to 30 s. */
const longestRecoveryMs = 40_000;

/** A monotonic clock that stands still while the event loop is stalled. */
export class ResponsiveTime {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** When the next tick is due. Undefined while nothing ticks. */
  #dueMs: number | undefined;
  #stalledMs = 0;
  #recoveredAtMs = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Announces the next call within this many milliseconds. A late call reveals a stall. */
  tick(nextMs: number): void {
    this.#dueMs = this.#noticeStall() + nextMs;
  }

  /** Call it when the ticks stop. */
  pause(): void {
    this.#dueMs = undefined;
  }

  nowMs(): number {
    const nowMs = this.#noticeStall();
    return nowMs - this.#stalledMs;
  }

  /** Returns how much longer clients need to retry after the last stall, in milliseconds. */
  recoveryMs(): number {
    const nowMs = this.#noticeStall();
    return Math.max(0, this.#recoveredAtMs - nowMs);
  }

  /** Returns the monotonic time. Any timer may be the first to run after a stall, so every reading checks for one. */
  #noticeStall(): number {
    const nowMs = this.#clock.monotonicMs();
    const lateMs = nowMs - (this.#dueMs ?? nowMs);
    if (lateMs <= jitterMs) return nowMs;
    this.#stalledMs += lateMs;
    this.#dueMs = nowMs;
    if (lateMs < longStallMs) return nowMs;
    // Stalls in quick succession add up, since a client may have failed in each and backs off ever longer.
    const leftMs = Math.max(0, this.#recoveredAtMs - (nowMs - lateMs));
    this.#recoveredAtMs = nowMs + Math.min(leftMs + 2 * lateMs, longestRecoveryMs);
    return nowMs;
  }
}
