// SPDX-License-Identifier: MPL-2.0
// Deduplicates Serf events and queries.

import type { LamportClock } from './lamport-clock.ts';

/** Number of recent Lamport times that are tracked. Older messages count as duplicates. */
const rememberedTimes = 512;
/**
 * Maximum number of distinct Serf messages with the same Lamport time. Further ones are treated as duplicates. Real
 * members produce only a few.
 */
const maxPerTime = 64;

/** Detects duplicate Serf events and queries by Lamport time and key, so that each is handled and rebroadcast once. */
export class DuplicateFilter {
  readonly #clock: LamportClock;
  readonly #slots = new Map<number, { time: number; keys: Set<string> }>();
  #oldest = 0;

  constructor(clock: LamportClock) {
    this.#clock = clock;
  }

  /** Treats all messages before this Lamport time as already seen. */
  ignoreBefore(time: number): void {
    if (this.#clock.isPlausible(time)) this.#oldest = Math.max(this.#oldest, time);
  }

  /** True the first time. */
  isNew(time: number, key: string): boolean {
    if (!this.#clock.isPlausible(time) || time < this.#oldest) return false;
    this.#clock.witness(time);
    if (time + rememberedTimes < this.#clock.time) return false;
    const slot = this.#slots.get(time % rememberedTimes);
    if (slot?.time !== time) {
      this.#slots.set(time % rememberedTimes, { time, keys: new Set([key]) });
      return true;
    }
    if (slot.keys.has(key) || slot.keys.size >= maxPerTime) return false;
    slot.keys.add(key);
    return true;
  }
}
