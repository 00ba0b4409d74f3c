// SPDX-License-Identifier: MPL-2.0
// Virtual time for simulations with many processes.

import { type Clock, sleepOn, type Timer } from '#base';

interface Event {
  readonly dueMs: number;
  readonly number: number;
  callback: (() => void) | undefined;
}

/** A discrete-event scheduler: one time-ordered queue that drives all simulated processes. */
export class SimTime {
  #nowMs = 0;
  #number = 0;
  /** A binary heap ordered by due time, then by creation. */
  readonly #heap: Event[] = [];
  /** Number of events that have run. */
  ran = 0;

  /** Milliseconds since the start of the simulation. */
  get nowMs(): number {
    return this.#nowMs;
  }

  after(delayMs: number, callback: () => void): Timer {
    this.#number += 1;
    const event: Event = { dueMs: this.#nowMs + Math.max(0, delayMs), number: this.#number, callback };
    this.#push(event);
    return {
      cancel: () => {
        event.callback = undefined;
      },
    };
  }

  /** Runs all events due by `endMs`, letting promise callbacks run between them. */
  async runUntil(endMs: number): Promise<void> {
    await turn();
    for (let next = this.#heap[0]; next && next.dueMs <= endMs; next = this.#heap[0]) {
      this.#pop();
      const { callback } = next;
      if (!callback) continue;
      this.#nowMs = Math.max(this.#nowMs, next.dueMs);
      this.ran += 1;
      callback();
      await turn();
    }
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  /** Runs events until the promise is settled. @throws when that takes longer than the given time. */
  async runFor<T>(work: Promise<T>, withinMs: number): Promise<T> {
    let settled = false;
    const done = (): void => {
      settled = true;
    };
    work.then(done, done);
    const endMs = this.#nowMs + withinMs;
    await turn();
    while (!settled) {
      const next = this.#heap[0];
      if (!next || next.dueMs > endMs) throw new Error(`not settled within ${withinMs} ms`);
      await this.runUntil(next.dueMs);
    }
    return work;
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = heap[parent];
      if (!above || isBefore(above, event)) break;
      heap[at] = above;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (!last || heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      let below = heap[child];
      const right = heap[child + 1];
      if (below && right && isBefore(right, below)) {
        child += 1;
        below = right;
      }
      if (!below || isBefore(last, below)) break;
      heap[at] = below;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.number < b.number);
}

/** Everything that waits for resolved promises runs before this resolves. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

const begin = Date.UTC(2026, 0, 1);

/** The clock of one run of a simulated process. It may be skewed, and its timers stop when the process is killed. */
export class ProcessClock implements Clock {
  readonly #time: SimTime;
  readonly #timers = new Set<Timer>();
  #offsetMs: number;
  #alive = true;

  constructor(time: SimTime, offsetMs = 0) {
    this.#time = time;
    this.#offsetMs = offsetMs;
  }

  get alive(): boolean {
    return this.#alive;
  }
  get pendingTimers(): number {
    return this.#timers.size;
  }
  get offsetMs(): number {
    return this.#offsetMs;
  }
  /** Sets the wall clock's skew. */
  setOffset(offsetMs: number): void {
    this.#offsetMs = offsetMs;
  }

  nowMs(): number {
    return Math.floor(begin + this.#time.nowMs + this.#offsetMs);
  }
  nowNs(): number {
    return this.nowMs() * 1_000_000;
  }
  nowIso(): string {
    return new Date(this.nowMs()).toISOString();
  }
  monotonicMs(): number {
    return this.#time.nowMs;
  }
  after(delayMs: number, callback: () => void): Timer {
    if (!this.#alive) return { cancel: () => {} };
    const timer = this.#time.after(delayMs, () => {
      this.#timers.delete(own);
      callback();
    });
    const own: Timer = {
      cancel: () => {
        timer.cancel();
        this.#timers.delete(own);
      },
    };
    this.#timers.add(own);
    return own;
  }
  every(intervalMs: number, callback: () => void): Timer {
    let timer = this.after(intervalMs, tick);
    const again = (): Timer => this.after(intervalMs, tick);
    function tick(): void {
      timer = again();
      callback();
    }
    return { cancel: () => timer.cancel() };
  }
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleepOn(this, delayMs, signal);
  }

  /** Kills the process: its timers never fire. */
  kill(): void {
    this.#alive = false;
    for (const timer of [...this.#timers]) timer.cancel();
  }
}
