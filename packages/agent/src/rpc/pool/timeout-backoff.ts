// SPDX-License-Identifier: MPL-2.0
// Adaptive timeout for unresponsive servers. Switching servers helps while another one responds. If none responds, they
// are overloaded or the client is cut off, and thousands of clients reconnecting would keep them overloaded.

/**
 * Maximum backoff factor for the time that a client waits for a server's response. The factor doubles each time all
 * servers are unresponsive, up to this value.
 */
export const maxPatienceFactor = 16;

export class Patience {
  #factor = 1;
  readonly #silent = new Set<string>();

  get factor(): number {
    return this.#factor;
  }

  /** Doubles the wait each time that all of the known servers have been silent. */
  silent(server: string, known: readonly string[]): void {
    this.#silent.add(server);
    if (!known.every((address) => this.#silent.has(address))) return;
    this.#silent.clear();
    this.#factor = Math.min(maxPatienceFactor, 2 * this.#factor);
  }

  answered(): void {
    this.#factor = 1;
    this.#silent.clear();
  }
}
