// SPDX-License-Identifier: MPL-2.0
// Clients report on new allocations immediately. If they are notified faster than their reports can be written, the write
// queue fills up and small writes wait for seconds. So notifications are released only as the write loop keeps up.

import type { Clock, Timer } from '#base';

/** Longest time that backpressure delays a client's allocation update, in milliseconds. */
export const maxBackpressureMs = 10_000;
/**
 * Interval in milliseconds at which a server checks whether its state writes have caught up enough to notify more
 * clients of new allocations.
 */
export const releaseIntervalMs = 10;
/**
 * Number of new allocations that a server announces to clients per backpressure check, which keeps their status reports
 * from flooding its write queue.
 */
export const allocsPerRelease = 400;

/** A client whose allocation update is delayed by backpressure. */
interface WaitingClient {
  /** Number of allocations in the pending update. */
  readonly allocs: number;
  readonly notify: () => void;
}

/** The clock and write queue status with which a server paces its allocation updates to clients. */
export interface BackpressureDependencies {
  readonly clock: Clock;
  readonly writes: { readonly isBehind: boolean };
}

/**
 * Paces a server's notifications to clients about new allocations, so that their status reports arrive no faster than
 * it can store them.
 */
export class AllocUpdateBackpressure {
  readonly #deps: BackpressureDependencies;
  /** Waiting clients in arrival order, with their monotonic arrival times. */
  readonly #waiting = new Map<WaitingClient, number>();
  #timer: Timer | undefined;

  constructor(dependencies: BackpressureDependencies) {
    this.#deps = dependencies;
  }

  add(client: WaitingClient): void {
    this.#waiting.set(client, this.#deps.clock.monotonicMs());
    if (!this.#timer) this.#release();
  }

  /** Removes a client that was notified for another reason. */
  remove(client: WaitingClient): void {
    this.#waiting.delete(client);
  }

  #release(): void {
    const { clock, writes } = this.#deps;
    this.#timer = undefined;
    if (this.#waiting.size === 0) return;
    this.#timer = clock.after(releaseIntervalMs, () => this.#release());
    const overdueMs = clock.monotonicMs() - maxBackpressureMs;
    let room = writes.isBehind ? 0 : allocsPerRelease;
    for (const [client, sinceMs] of this.#waiting) {
      if (room <= 0 && sinceMs > overdueMs) return;
      room -= client.allocs;
      this.#waiting.delete(client);
      client.notify();
    }
  }
}
