// SPDX-License-Identifier: MPL-2.0
// Queue of broadcasts that are piggybacked on packets until they have been sent often enough. The least sent go first,
// and newer before older.

interface Broadcast {
  readonly bytes: Buffer;
  readonly about: string | undefined;
  readonly onSent: (() => void) | undefined;
  live: boolean;
}

/**
 * The subject of a queued gossip broadcast, by which a newer one replaces it, and a callback for when it leaves the
 * queue.
 */
export interface BroadcastOptions {
  /** The subject. A new broadcast replaces a queued one with the same subject. */
  readonly about?: string;
  /** it was sent as often as it should, or replaced */
  readonly onSent?: () => void;
}

/** Limits on the gossip broadcasts that are piggybacked on one outgoing packet. */
export interface BroadcastBudget {
  /** Free space in the packet, in bytes. */
  readonly bytes: number;
  /** that each message takes beyond its own length */
  readonly overhead: number;
  /** How many times each broadcast is sent. */
  readonly limit: number;
  readonly messages: number;
}

/** A bounded queue of gossip broadcasts, each of which is retransmitted a limited number of times. */
export class BroadcastQueue {
  /** by the number of times they were sent */
  readonly #tiers: Broadcast[][] = [];
  readonly #about = new Map<string, Broadcast>();
  readonly #maxLength: number;
  #length = 0;

  /** @param maxLength beyond it the news that was sent most is dropped */
  constructor(maxLength: number) {
    this.#maxLength = maxLength;
  }

  get length(): number {
    return this.#length;
  }

  add(bytes: Buffer, { about, onSent }: BroadcastOptions = {}): void {
    const broadcast: Broadcast = { bytes, about, onSent, live: true };
    if (about !== undefined) {
      const old = this.#about.get(about);
      if (old) this.#finish(old);
      this.#about.set(about, broadcast);
    }
    this.#tier(0).push(broadcast);
    this.#length += 1;
    if (this.#length > this.#maxLength) this.#dropOne();
  }

  /** Messages that fit into one packet. They count as sent. */
  take(budget: BroadcastBudget): Buffer[] {
    const taken: { broadcast: Broadcast; tier: number }[] = [];
    const out: Buffer[] = [];
    let room = budget.bytes;
    for (let tier = 0; tier < this.#tiers.length && out.length < budget.messages; tier++) {
      const list = this.#tiers[tier] ?? [];
      for (let i = list.length - 1; i >= 0 && out.length < budget.messages; i--) {
        const broadcast = list[i];
        if (!broadcast?.live) {
          list.splice(i, 1);
          continue;
        }
        const needs = broadcast.bytes.length + budget.overhead;
        if (needs > room) continue;
        room -= needs;
        list.splice(i, 1);
        out.push(broadcast.bytes);
        taken.push({ broadcast, tier });
      }
    }
    this.#sent(taken, budget.limit);
    return out;
  }

  #sent(taken: readonly { broadcast: Broadcast; tier: number }[], limit: number): void {
    for (const { broadcast, tier } of taken) {
      if (tier + 1 >= limit) this.#finish(broadcast);
      else this.#tier(tier + 1).push(broadcast);
    }
  }

  #finish(broadcast: Broadcast): void {
    if (!broadcast.live) return;
    broadcast.live = false;
    this.#length -= 1;
    if (broadcast.about !== undefined && this.#about.get(broadcast.about) === broadcast)
      this.#about.delete(broadcast.about);
    broadcast.onSent?.();
  }

  #dropOne(): void {
    for (let tier = this.#tiers.length - 1; tier >= 0; tier--) {
      const list = this.#tiers[tier] ?? [];
      for (let oldest = list.shift(); oldest; oldest = list.shift()) {
        if (!oldest.live) continue;
        this.#finish(oldest);
        return;
      }
    }
  }

  #tier(index: number): Broadcast[] {
    while (this.#tiers.length <= index) this.#tiers.push([]);
    return this.#tiers[index] ?? [];
  }
}
