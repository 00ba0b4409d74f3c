// SPDX-License-Identifier: MPL-2.0
// Adaptive timeout for unresponsive servers. Switching servers helps while another one responds. If none responds, they
// are overloaded or the client is cut off, and thousands of clients reconnecting would keep them overloaded.

import { type Backoff, backoffMs } from '#base';

/**
 * Maximum backoff factor for the time that a client waits for a server's response. The factor doubles each time all
 * servers are unresponsive, up to this value.
 */
export const maxTimeoutFactor = 16;

/** The timeout is a multiple of its base value, so the backoff yields a factor rather than milliseconds. */
const factors: Backoff = { minMs: 1, maxMs: maxTimeoutFactor };

/** Tracks the factor by which a client agent extends its RPC timeouts while all servers are unresponsive. */
export class TimeoutBackoff {
  #unresponsiveRounds = 0;
  readonly #silent = new Set<string>();

  get factor(): number {
    return backoffMs(factors, this.#unresponsiveRounds);
  }

  /** Records an unresponsive server. The factor doubles each time that all known servers have been unresponsive. */
  silent(server: string, known: readonly string[]): void {
    this.#silent.add(server);
    if (!known.every((address) => this.#silent.has(address))) return;
    this.#silent.clear();
    this.#unresponsiveRounds += 1;
  }

  /** Resets the factor after a server has responded. */
  answered(): void {
    this.#unresponsiveRounds = 0;
    this.#silent.clear();
  }
}
