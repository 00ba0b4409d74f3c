// SPDX-License-Identifier: MPL-2.0
// Limits how much work many small requests do in one turn of the event loop.

/**
 * Limits how much work requests may do in one turn of the event loop. Awaiting a resolved promise does not let timers
 * or I/O run, so a chain of requests that are served from memory would otherwise block the process.
 */
export class EventLoopBudget {
  readonly #perTurn: number;
  readonly #waiting: { readonly cost: number; readonly resume: () => void }[] = [];
  #spent = 0;

  constructor(perTurn: number) {
    this.#perTurn = perTurn;
  }

  /** Resolves when work of this cost may run, in the order of the calls. The caller bounds how many wait. */
  async spend(cost: number): Promise<void> {
    if (this.#spent < this.#perTurn) this.#charge(cost);
    else await new Promise<void>((resume) => this.#waiting.push({ cost, resume }));
  }

  #charge(cost: number): void {
    if (this.#spent === 0) setImmediate(() => this.#refill());
    this.#spent += Math.max(1, cost);
  }

  #refill(): void {
    this.#spent = 0;
    while (this.#spent < this.#perTurn) {
      const next = this.#waiting.shift();
      if (!next) return;
      this.#charge(next.cost);
      next.resume();
    }
  }
}
