// SPDX-License-Identifier: MPL-2.0
// Pending requests for a task. The runner records them here and wakes the loop, which checks them before each step.

import { once } from 'node:events';
import type { TaskHappening } from '../task/task-events.ts';

export interface KillWish {
  readonly event: TaskHappening | undefined;
  readonly skipShutdownDelay: boolean;
}

export class TaskWishes {
  /** to end for good */
  kill: KillWish | undefined;
  /** to end and start again; `failure`: it counts by the restart policy */
  restart: { readonly failure: boolean } | undefined;
  /** false: it may run on another machine, and does not start before the servers know this agent as its node's */
  ours: boolean;
  #released = false;
  /** wakes whatever the task waits for, except its process */
  #interrupt = new AbortController();
  /** wakes a task that waits for its turn, and nothing else */
  #turn = new AbortController();
  readonly #detach = new AbortController();

  constructor({ ours }: { readonly ours: boolean }) {
    this.ours = ours;
  }

  /** It is this task's turn in the order of the allocation. */
  get released(): boolean {
    return this.#released;
  }
  /** The loop ends, the process goes on. */
  get detached(): boolean {
    return this.detachSignal.aborted;
  }
  get detachSignal(): AbortSignal {
    return this.#detach.signal;
  }
  /** Aborted by the next wish that changes what the loop does. */
  get signal(): AbortSignal {
    return AbortSignal.any([this.#interrupt.signal, this.detachSignal]);
  }

  release(): void {
    this.#released = true;
    this.#turn.abort();
  }

  holdBack(): void {
    this.#released = false;
  }

  end(kill: KillWish): void {
    this.kill = kill;
    this.#interrupt.abort();
  }

  detach(): void {
    this.#detach.abort();
    this.#interrupt.abort();
  }

  /** Something new begins, which earlier interrupts do not concern. */
  begin(): void {
    this.#interrupt = new AbortController();
  }

  /** False when it was interrupted before, or failed. */
  async finish(work: (signal: AbortSignal) => Promise<unknown>): Promise<boolean> {
    this.begin();
    if (!this.#goesOn) return false;
    try {
      await work(this.#interrupt.signal);
      return true;
    } catch {
      return false;
    }
  }

  async untilReleased(): Promise<void> {
    while (!this.released && this.#goesOn) {
      this.begin();
      this.#turn = new AbortController();
      await once(AbortSignal.any([this.#interrupt.signal, this.#turn.signal]), 'abort');
    }
  }

  get #goesOn(): boolean {
    return !this.kill && !this.detached;
  }
}
