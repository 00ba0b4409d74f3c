// SPDX-License-Identifier: MPL-2.0
// Limits how many operations run at once; the others wait in the order of their arrival.

/** A counting semaphore with first-in, first-out waiting. */
export class Semaphore {
  #free: number;
  readonly #waiting: (() => void)[] = [];

  constructor(count: number) {
    this.#free = count;
  }

  /** Runs `work` while holding a permit. Rejects with the signal's reason if it is aborted while waiting. */
  async run<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    await this.#take(signal);
    try {
      return await work();
    } finally {
      this.#give();
    }
  }

  /** Waits for a permit and returns its release function, which must be called exactly once. */
  async acquire(signal: AbortSignal): Promise<() => void> {
    await this.#take(signal);
    return () => this.#give();
  }

  async #take(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.#free > 0) {
      this.#free -= 1;
      return;
    }
    await new Promise<void>((resolve, reject) => {
      const onTurn = (): void => {
        signal.removeEventListener('abort', onAbort);
        resolve();
      };
      const onAbort = (): void => {
        const at = this.#waiting.indexOf(onTurn);
        if (at >= 0) this.#waiting.splice(at, 1);
        reject(signal.reason);
      };
      signal.addEventListener('abort', onAbort, { once: true });
      this.#waiting.push(onTurn);
    });
  }

  #give(): void {
    const next = this.#waiting.shift();
    if (next) next();
    else this.#free += 1;
  }
}

/** A semaphore of which one key, such as a namespace, can hold only a part, so that it can't starve the others. */
export class KeyedSemaphore {
  readonly #total: Semaphore;
  readonly #perKey: number;
  readonly #active = new Map<string, { readonly semaphore: Semaphore; users: number }>();

  constructor({ total, perKey }: { readonly total: number; readonly perKey: number }) {
    this.#total = new Semaphore(total);
    this.#perKey = perKey;
  }

  /** Returns the semaphore as one key sees it. */
  for(key: string): Pick<Semaphore, 'run'> {
    return {
      run: async (signal, work) => {
        const entry = this.#active.get(key) ?? { semaphore: new Semaphore(this.#perKey), users: 0 };
        this.#active.set(key, entry);
        entry.users += 1;
        try {
          return await entry.semaphore.run(signal, () => this.#total.run(signal, work));
        } finally {
          entry.users -= 1;
          if (entry.users === 0) this.#active.delete(key);
        }
      },
    };
  }
}
