// SPDX-License-Identifier: MPL-2.0
// Decides how long the mesh proxy keeps running after the node's last sidecar has stopped.

import type { Clock, Timer } from '#base';
import { maxMeshFlushMs, meshFlushMs } from '#mesh';

/** The period in which a mesh proxy without sidecars delivers what the stopped allocations have already sent. */
export class ProxyFlush {
  readonly #clock: Clock;
  readonly #onDone: () => void;
  #timer: Timer | undefined;
  #deadlineMs = 0;

  constructor(clock: Clock, onDone: () => void) {
    this.#clock = clock;
    this.#onDone = onDone;
  }

  get isActive(): boolean {
    return this.#timer !== undefined;
  }

  start(): void {
    this.#deadlineMs = this.#clock.monotonicMs() + maxMeshFlushMs;
    this.#wait();
  }

  /** Extends the period. Call it whenever the proxy reports an open connection. */
  extend(): void {
    if (this.isActive && this.#clock.monotonicMs() <= this.#deadlineMs) this.#wait();
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #wait(): void {
    this.cancel();
    this.#timer = this.#clock.after(meshFlushMs, () => {
      this.#timer = undefined;
      this.#onDone();
    });
  }
}
