// SPDX-License-Identifier: MPL-2.0
// Tries failed members again now and then, so that two halves of a pool find each other after a partition.

import type { Random } from '#base';
import type { Address } from '../codec/address.ts';
import type { Member } from '../membership.ts';
import type { TimerQueue } from '../swim/timer-queue.ts';

const reconnectIntervalMs = 30_000;

/** The timers, random source and member list needed to periodically reconnect to failed gossip members. */
export interface ReconnectorDependencies {
  readonly timers: TimerQueue;
  readonly random: Random;
  readonly members: () => readonly Member[];
}

/** Periodically reconnects to a random failed gossip member, which heals network partitions. */
export class Reconnector {
  readonly #deps: ReconnectorDependencies;
  readonly #connect: (to: Address) => void;
  #running = false;

  constructor(deps: ReconnectorDependencies, connect: (to: Address) => void) {
    this.#deps = deps;
    this.#connect = connect;
  }

  /** A member failed. */
  wake(): void {
    if (this.#running) return;
    this.#running = true;
    this.#deps.timers.after(reconnectIntervalMs, () => {
      this.#running = false;
      this.#try();
    });
  }

  /** Tries to reconnect to one random failed member, so that attempts are spread out. */
  #try(): void {
    const { random, members } = this.#deps;
    const all = members();
    const failed = all.filter((member) => member.status === 'failed');
    const target = failed[random.int(failed.length)];
    if (!target) return;
    this.wake();
    const alive = Math.max(1, all.filter((member) => member.status === 'alive').length);
    if (random.float() < failed.length / alive) this.#connect({ host: target.address, port: target.port });
  }
}
