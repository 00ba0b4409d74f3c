// SPDX-License-Identifier: MPL-2.0
// Submits small probe jobs while the large jobs come in, and measures the time from registration until each is running.

import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchServer } from './server.ts';
import { challengeJob } from './world.ts';

/** Interval between probe jobs, in milliseconds. */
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

  /** Stops submitting and waits for the pending probes, so that the slowest ones are counted too. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    for (let i = 0; i < 100 && this.timesMs.length < this.#sent.size; i++) await sleep(100);
    if (this.timesMs.length < this.#sent.size) throw new Error('a job of one task has never run');
  }

  /** Records the latency of any probes among the jobs whose allocations have just started running. */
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
