// SPDX-License-Identifier: MPL-2.0
// The audit sink that writes to standard output, for agents in containers whose output is collected.

import type { Sink } from './sink.ts';

/** An audit sink that writes to standard output. */
export class StreamSink implements Sink {
  readonly name = 'stdout';
  readonly #write: (text: string) => Promise<void>;

  /** @param write resolves when the text is out */
  constructor(write: (text: string) => Promise<void>) {
    this.#write = write;
  }

  async open(): Promise<void> {}
  async write(lines: readonly string[]): Promise<void> {
    await this.#write(lines.join(''));
  }
  async sync(): Promise<void> {}
  async reopen(): Promise<void> {}
  async close(): Promise<void> {}
}
