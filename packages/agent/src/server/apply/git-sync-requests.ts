// SPDX-License-Identifier: MPL-2.0
// The syncs that webhooks have requested during one leadership term.

import { type Clock, RateLimiter, type TaskSet } from '#base';

/** Maximum number of syncs per minute that webhooks start for one Git source. Further ones are delayed and merged. */
const maxHookSyncsPerMinute = 20;

interface Syncer {
  sync(name: string, signal: AbortSignal, onStart: () => void): Promise<void>;
}

/** Merges the requests for each source, so that all that arrive before a sync begins share it. */
export class SyncRequests {
  readonly term: TaskSet;
  readonly #clock: Clock;
  readonly #syncer: Syncer;
  readonly #rate: RateLimiter;
  readonly #waiting = new Set<string>();

  constructor(term: TaskSet, clock: Clock, syncer: Syncer) {
    this.term = term;
    this.#clock = clock;
    this.#syncer = syncer;
    this.#rate = new RateLimiter(maxHookSyncsPerMinute / 60, { clock, burst: maxHookSyncsPerMinute });
  }

  add(name: string): void {
    if (this.#waiting.has(name)) return;
    this.#waiting.add(name);
    this.term.run(`webhook of Git source ${name}`, async (signal) => {
      for (let waitMs = this.#rate.take(name, 1); waitMs > 0; waitMs = this.#rate.take(name, 1))
        await this.#clock.sleep(waitMs, signal);
      await this.#syncer.sync(name, signal, () => this.#waiting.delete(name));
    });
  }
}
