// SPDX-License-Identifier: MPL-2.0
// A server whose listen addresses can change while the agent runs.

import { isDeepStrictEqual } from 'node:util';
import type { Startable } from '#base';

interface Address {
  readonly host: string;
  readonly port: number;
}

/**
 * A listener whose addresses can change while the agent runs. The wrapped server's `stop` must release its ports
 * immediately, even if it then waits for open requests.
 */
export class MovableListener<T extends Startable> implements Startable {
  readonly #make: (addresses: readonly Address[]) => T;
  readonly #draining = new Set<Promise<void>>();
  #addresses: readonly Address[];
  #server: T;
  #isStopped = false;

  constructor(addresses: readonly Address[], make: (addresses: readonly Address[]) => T) {
    this.#make = make;
    this.#addresses = addresses;
    this.#server = make(addresses);
  }

  get server(): T {
    return this.#server;
  }

  async start(): Promise<void> {
    await this.#server.start();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([this.#server.stop(), ...this.#draining]);
  }

  /** Replaces the server. After a failure it listens nowhere until the caller moves it back. */
  async moveTo(addresses: readonly Address[]): Promise<void> {
    // A reload during the shutdown would take the ports of the next agent in this process.
    if (this.#isStopped || isDeepStrictEqual(addresses, this.#addresses)) return;
    this.#replace(addresses);
    try {
      await this.#server.start();
    } catch (error) {
      this.#replace([]);
      throw error;
    }
  }

  /** Does not wait for the old server: the request that caused the reload may be open on it. */
  #replace(addresses: readonly Address[]): void {
    const next = this.#make(addresses);
    const stopped: Promise<void> = this.#server
      .stop()
      .catch(() => {})
      .finally(() => this.#draining.delete(stopped));
    this.#draining.add(stopped);
    this.#addresses = addresses;
    this.#server = next;
  }
}
