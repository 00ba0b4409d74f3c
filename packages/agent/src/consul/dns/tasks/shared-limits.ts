// SPDX-License-Identifier: MPL-2.0
// The DNS limits that the tasks of a namespace share on a node. One task may use all of a limit. So that it can't starve
// the others, each limit has a reserve of the same size, of which a task gets only a part.

import { type Clock, RateLimiter } from '#base';

/** The part of a reserve that one task may use. */
const taskShare = 0.1;

/** Limits the rate of one namespace's queries. */
export class SharedRate {
  readonly #pools: RateLimiter;
  readonly #shares: RateLimiter;

  constructor(perSecond: number, clock: Clock) {
    this.#pools = new RateLimiter(perSecond, { clock });
    this.#shares = new RateLimiter(perSecond * taskShare, { clock });
  }

  /** Counts a task's query, and returns whether it is within the limit. */
  admit(task: string): boolean {
    if (this.#pools.take('common', 1) === 0) return true;
    return this.#shares.take(task, 1) === 0 && this.#pools.take('reserve', 1) === 0;
  }
}

/** Returns the most that a namespace can use of a limit and its reserve. */
export const withReserve = (limit: number): number => 2 * limit;

/** Whether a task may open another connection or query, given how many it and its namespace have open. */
export function hasSlot(limit: number, open: { readonly task: number; readonly namespace: number }): boolean {
  return open.namespace < (open.task < limit * taskShare ? withReserve(limit) : limit);
}

/** Limits the number of one namespace's queries in flight. */
export class SharedSlots {
  readonly #limit: number;
  readonly #byTask = new Map<string, number>();
  #total = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Runs a task's query, or returns undefined if there is no slot for it. */
  async run<T>(task: string, query: () => Promise<T>): Promise<T | undefined> {
    if (!hasSlot(this.#limit, { task: this.#byTask.get(task) ?? 0, namespace: this.#total }))
      return undefined;
    this.#add(task, 1);
    try {
      return await query();
    } finally {
      this.#add(task, -1);
    }
  }

  #add(task: string, change: number): void {
    const count = (this.#byTask.get(task) ?? 0) + change;
    if (count > 0) this.#byTask.set(task, count);
    else this.#byTask.delete(task);
    this.#total += change;
  }
}
