// SPDX-License-Identifier: MPL-2.0
// Clients report on new allocations immediately. If they are notified faster than their reports can be written, the write
// queue fills up and small writes wait for seconds. So notifications are released only as the write loop keeps up.

import type { Clock, Timer } from '#base';

/** Longest time that backpressure delays a client's allocation update, in milliseconds. */
export const maxBackpressureMs = 10_000;
/** Interval for checking whether the write loop has capacity for more client reports, in milliseconds. */
export const releaseIntervalMs = 10;
/** Number of allocations released to clients per backpressure check. */
export const allocsPerRelease = 400;

/** A client whose allocation update is delayed by backpressure. */
interface WaitingClient {
  /** Number of allocations in the pending update. */
  readonly allocs: number;
  readonly notify: () => void;
}

/** Services that allocation update backpressure needs. */
export interface BackpressureDependencies {
  readonly clock: Clock;
  readonly writes: { readonly isBehind: boolean };
}

/** Releases pending allocation updates to clients no faster than the write loop can store their reports. */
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
