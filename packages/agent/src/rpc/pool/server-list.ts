// SPDX-License-Identifier: MPL-2.0
// The servers a client knows, best first.

import { type Random, shuffled } from '#base';

/**
 * Maximum number of server addresses that a client remembers. Further ones are ignored, so that a hostile response
 * can't grow the list without bound.
 */
export const maxServers = 1_000;

/** The server addresses that a client knows, in the order in which to try them. */
export class ServerList {
  readonly #random: Random;
  #addresses: readonly string[] = [];

  constructor(addresses: readonly string[], dependencies: { random: Random }) {
    this.#random = dependencies.random;
    this.replace(addresses);
  }

  /** In the order in which they are to be tried. */
  get addresses(): readonly string[] {
    return this.#addresses;
  }

  /** Replaces and shuffles the addresses, unless the set is unchanged. Returns whether it changed. */
  replace(addresses: readonly string[]): boolean {
    const next = [...new Set(addresses)].slice(0, maxServers);
    const known = new Set(this.#addresses);
    if (next.length === known.size && next.every((address) => known.has(address))) return false;
    this.#addresses = shuffled(next, this.#random);
    return true;
  }

  /** Moves a server that failed to the end. */
  failed(address: string): void {
    if (!this.#addresses.includes(address)) return;
    this.#addresses = [...this.#addresses.filter((other) => other !== address), address];
  }

  /** Moves a reachable server to the front. */
  prefer(address: string): void {
    if (this.#addresses[0] === address || !this.#addresses.includes(address)) return;
    this.#addresses = [address, ...this.#addresses.filter((other) => other !== address)];
  }

  /** Shuffles the servers and puts the first one that responds in front. If none does, the order is unchanged. */
  async rebalance(answers: (address: string) => Promise<boolean>): Promise<void> {
    const order = shuffled(this.#addresses, this.#random);
    for (const [i, address] of order.entries()) {
      if (!(await answers(address))) continue;
      const known = new Set(this.#addresses);
      const next = [...order.slice(i), ...order.slice(0, i)];
      // The list may have been replaced during the call.
      if (next.length === known.size && next.every((other) => known.has(other))) this.#addresses = next;
      return;
    }
  }
}
