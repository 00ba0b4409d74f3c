// SPDX-License-Identifier: MPL-2.0
// A timer queue without a clock: the caller supplies the time.

import { PriorityQueue } from '#base';

/** A handle to a cancelable timer of the gossip state machine, which fires when the caller advances the time. */
export interface QueuedTimer {
  cancel(): void;
}

interface Entry {
  readonly atMs: number;
  readonly order: number;
  run: (() => void) | undefined;
}

/** The timers of the gossip state machines. It has no clock: timers fire when the caller advances the time. */
export class TimerQueue {
  readonly #heap = new PriorityQueue(earlier);
  #order = 0;
  #nowMs = 0;

  get nowMs(): number {
    return this.#nowMs;
  }

  after(delayMs: number, run: () => void): QueuedTimer {
    const entry: Entry = { atMs: this.#nowMs + Math.max(0, delayMs), order: this.#order++, run };
    this.#heap.push(entry);
    return {
      cancel: () => {
        entry.run = undefined;
      },
    };
  }

  /** When `advance` has something to do next. */
  nextMs(): number | undefined {
    while (this.#heap.size > 0 && !this.#heap.peek()?.run) this.#heap.pop();
    return this.#heap.peek()?.atMs;
  }

  /** Advances time, never backward, and runs the due timers in order. */
  advance(nowMs: number): void {
    for (let next = this.nextMs(); next !== undefined && next <= nowMs; next = this.nextMs()) {
      const entry = this.#heap.pop();
      this.#nowMs = Math.max(this.#nowMs, next);
      entry?.run?.();
    }
    this.#nowMs = Math.max(this.#nowMs, nowMs);
  }
}

function earlier(a: Entry, b: Entry): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
