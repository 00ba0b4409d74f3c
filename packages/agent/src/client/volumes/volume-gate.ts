// SPDX-License-Identifier: MPL-2.0
// Keeps tasks from starting while one of their volumes is being backed up or replaced.

import { Notifier } from '#base';
import { isUseOf, type VolumeUse } from '#model';

interface Closure {
  readonly volumes: readonly { readonly Kind: string; readonly Name: string }[];
  readonly onWaiter: () => void;
}

/** Blocks the start of tasks by volume. It lives in memory, so an agent that dies blocks nothing. */
export class VolumeGate {
  readonly #closures = new Set<Closure>();
  readonly #opened = new Notifier();

  /** Blocks the tasks of some volumes until the result is disposed. `onWaiter` is called for each that arrives. */
  close(volumes: Closure['volumes'], onWaiter: () => void = () => {}): Disposable {
    const closure = { volumes, onWaiter };
    this.#closures.add(closure);
    return {
      [Symbol.dispose]: () => {
        this.#closures.delete(closure);
        this.#opened.notify();
      },
    };
  }

  /** Resolves when a task with these volumes may start. `onWait` is called once if it can't right away. */
  async pass(uses: readonly VolumeUse[], signal: AbortSignal, onWait: () => void): Promise<void> {
    for (let isFirst = true; ; isFirst = false) {
      const closed = [...this.#closures].filter(({ volumes }) =>
        volumes.some((volume) => uses.some((use) => isUseOf(use, volume))),
      );
      if (closed.length === 0) return;
      if (isFirst) onWait();
      for (const { onWaiter } of closed) onWaiter();
      await this.#opened.next(signal);
    }
  }
}
