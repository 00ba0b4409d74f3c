// SPDX-License-Identifier: MPL-2.0
// Somebody with a small job while the large ones come in: how long it takes from its registration until it runs.

import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchServer } from './server.ts';
import { challengeJob } from './world.ts';

/** Between two such jobs, in milliseconds. */
const everyMs = 500;

export class Probes {
  readonly timesMs: number[] = [];
  readonly #server: BenchServer;
  readonly #sent = new Map<string, number>();
  #timer: NodeJS.Timeout | undefined;

  constructor(server: BenchServer) {
    this.#server = server;
  }

  start(): void {
    this.#timer = setInterval(() => void this.#send(), everyMs).unref();
  }

  /** The slowest count as well. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    for (let i = 0; i < 100 && this.timesMs.length < this.#sent.size; i++) await sleep(100);
    if (this.timesMs.length < this.#sent.size) throw new Error('a job of one task has never run');
  }

  /** Jobs with allocations that run now. */
  running(jobs: readonly string[]): void {
    for (const id of jobs) {
      const sentMs = this.#sent.get(id);
      if (sentMs !== undefined) this.timesMs.push(performance.now() - sentMs);
    }
  }

  async #send(): Promise<void> {
    const job = challengeJob(0, { nodes: 0, jobs: 0, perJob: 1 });
    const id = `probe-${this.#sent.size}`;
    this.#sent.set(id, performance.now());
    await this.#server.ask('/v1/jobs', { Job: { ...job, ID: id, Name: id } });
  }
}
