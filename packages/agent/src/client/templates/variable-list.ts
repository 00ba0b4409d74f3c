// SPDX-License-Identifier: MPL-2.0
// Watches all variables under a prefix with one blocking query, which runs only while there are waiters.

import type { VariableMetadata } from '@serai/api';
import { Notifier } from '#base';
import type { SourceReading } from '#template';

/** Runs a blocking query that returns once there is data newer than the index. */
type AskList = (index: number, signal: AbortSignal) => Promise<SourceReading>;

/**
 * Watches the Nomad variables under one path prefix for task templates, with one blocking query that all waiters share.
 */
export class VariableList {
  readonly #ask: AskList;
  readonly #changed = new Notifier();
  #indexes: ReadonlyMap<string, number> | undefined;
  #failure: unknown;
  #waiting = 0;
  #running: AbortController | undefined;

  constructor(ask: AskList) {
    this.#ask = ask;
  }

  /** Resolves when the variable's index differs from `index`. Returns false if the listing does not include it. */
  async change(path: string, index: number, signal: AbortSignal): Promise<boolean> {
    this.#waiting += 1;
    this.#running ??= this.#run();
    const running = this.#running;
    try {
      for (;;) {
        const now = this.#indexes?.get(path);
        if (this.#indexes && now !== index) return now !== undefined;
        await this.#changed.next(signal);
        if (this.#running !== running) throw this.#failure;
      }
    } finally {
      this.#waiting -= 1;
      if (this.#waiting === 0) this.#end();
    }
  }

  #run(): AbortController {
    const running = new AbortController();
    void this.#follow(running.signal).catch((error: unknown) => {
      if (running.signal.aborted) return;
      this.#failure = error;
      this.#end();
    });
    return running;
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for (let index = 0; !signal.aborted; ) {
      const reading = await this.#ask(index, signal);
      signal.throwIfAborted();
      const all = reading.value as readonly VariableMetadata[];
      this.#indexes = new Map(all.map(({ Path, ModifyIndex }) => [Path, ModifyIndex]));
      index = Math.max(1, reading.index);
      this.#changed.notify();
    }
  }

  #end(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#indexes = undefined;
    this.#changed.notify();
  }
}
