// SPDX-License-Identifier: MPL-2.0
// Starts components in order and stops them in reverse order.

import type { Logger } from './log.ts';

/** A component with `start` and `stop` methods, which its owner starts in order and stops in reverse order. */
export interface Startable {
  start(): Promise<void>;
  /** Must not throw for work that is already done; called once. */
  stop(): Promise<void>;
}

/** Starts components in order and stops the started ones in reverse order, even after a failed start. */
export class Lifecycle {
  readonly #log: Logger;
  readonly #started: { name: string; stop: () => Promise<void> }[] = [];

  constructor(log: Logger) {
    this.#log = log;
  }

  async start(name: string, part: Startable): Promise<void> {
    await part.start();
    this.#started.push({ name, stop: () => part.stop() });
  }

  onStop(name: string, stop: () => Promise<void>): void {
    this.#started.push({ name, stop });
  }

  async stop(): Promise<void> {
    for (let part = this.#started.pop(); part; part = this.#started.pop()) {
      try {
        await part.stop();
      } catch (error) {
        this.#log.error('failed to stop component', { part: part.name, error });
      }
    }
  }
}
