// SPDX-License-Identifier: MPL-2.0
// Clients report at once on the allocations that they are told of. Told faster than their reports are written, they fill the
// queue of the write loop for seconds, and every small write waits behind them. So what may wait is told as room comes.

import type { Clock, Timer } from '#base';

/** Longest time for which a client waits for room, in milliseconds. */
export const maxPacedMs = 10_000;
/** Between two looks at the write loop, in milliseconds. */
export const paceMs = 10;
/** Allocations that are told after one look: the reports of a turn or two. */
export const allocsPerPace = 400;

export interface Paced {
  /** how many it would be told of now */
  readonly allocs: number;
  readonly tell: () => void;
}

export interface PacingDependencies {
  readonly clock: Clock;
  readonly writes: { readonly isBehind: boolean };
}

export class Pacing {
  readonly #with: PacingDependencies;
  /** since when, on the monotonic clock; the first one first */
  readonly #waiting = new Map<Paced, number>();
  #timer: Timer | undefined;

  constructor(dependencies: PacingDependencies) {
    this.#with = dependencies;
  }

  add(client: Paced): void {
    this.#waiting.set(client, this.#with.clock.monotonicMs());
    if (!this.#timer) this.#look();
  }

  /** It was told for another reason. */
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
