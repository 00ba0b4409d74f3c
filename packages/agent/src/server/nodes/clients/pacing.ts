// SPDX-License-Identifier: MPL-2.0
// Clients report on new allocations immediately. If they are notified faster than their reports can be written, the write
// queue fills up and small writes wait for seconds. So notifications are released only as the write loop keeps up.

import type { Clock, Timer } from '#base';

/** Longest time that backpressure delays a client's allocation update, in milliseconds. */
export const maxPacedMs = 10_000;
/** Interval for checking whether the write loop has capacity for more client reports, in milliseconds. */
export const paceMs = 10;
/** Number of allocations released to clients per backpressure check. */
export const allocsPerPace = 400;

/** A client whose allocation update is delayed by backpressure. */
export interface Paced {
  /** Number of allocations in the pending update. */
  readonly allocs: number;
  readonly tell: () => void;
}

/** Services that allocation update backpressure needs. */
export interface PacingDependencies {
  readonly clock: Clock;
  readonly writes: { readonly isBehind: boolean };
}

/** Releases pending allocation updates to clients no faster than the write loop can store their reports. */
export class Pacing {
  readonly #with: PacingDependencies;
  /** Waiting clients in arrival order, with their monotonic arrival times. */
  readonly #waiting = new Map<Paced, number>();
  #timer: Timer | undefined;

  constructor(dependencies: PacingDependencies) {
    this.#with = dependencies;
  }

  add(client: Paced): void {
    this.#waiting.set(client, this.#with.clock.monotonicMs());
    if (!this.#timer) this.#look();
  }

  /** Removes a client that was notified for another reason. */
  remove(client: Paced): void {
    this.#waiting.delete(client);
  }

  #look(): void {
    const { clock, writes } = this.#with;
    this.#timer = undefined;
    if (this.#waiting.size === 0) return;
    this.#timer = clock.after(paceMs, () => this.#look());
    const overdueMs = clock.monotonicMs() - maxPacedMs;
    let room = writes.isBehind ? 0 : allocsPerPace;
    for (const [client, sinceMs] of this.#waiting) {
      if (room <= 0 && sinceMs > overdueMs) return;
      room -= client.allocs;
      this.#waiting.delete(client);
      client.tell();
    }
  }
}
