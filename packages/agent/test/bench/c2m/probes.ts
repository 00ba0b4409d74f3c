// SPDX-License-Identifier: MPL-2.0
// Submits small probe jobs while the large jobs come in, and measures the time from registration until each is running.

import type { Job } from '@serai/api';
import type { BenchCluster } from './cluster.ts';
import { challengeJob } from './world.ts';

/** Interval between probe jobs, in milliseconds. */
const everyMs = 250;
/** Maximum number of probes that wait. More would slow a busy program further, and fill the cluster's spare capacity. */
const maxPending = 100;

/** Returns a job with one task. */
export function probeJob(id: string): Job {
  return { ...challengeJob(0, { nodes: 0, jobs: 0, perJob: 1 }), ID: id, Name: id };
}

export class Probes {
  readonly timesMs: number[] = [];
  readonly #cluster: BenchCluster;
  /** The submission time of each probe that is not running yet. */
  readonly #pending = new Map<string, number>();
  readonly #registrations: Promise<void>[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(cluster: BenchCluster) {
    this.#cluster = cluster;
  }

  start(): void {
    this.#timer = setInterval(() => this.#send(), everyMs).unref();
  }

  /** Stops submitting and waits for the pending probes, so that the slowest ones are counted too. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#registrations);
    await this.#cluster.until('the one-task jobs', async () => this.#pending.size === 0);
  }

  /** Stops submitting, and counts each pending probe with the time that it has waited so far. */
  abandon(): Promise<void> {
    this.running([...this.#pending.keys()]);
    return this.stop();
  }

  /** Records the latency of any probes among the jobs whose allocations have just started running. */
  running(jobs: readonly string[]): void {
    for (const id of jobs) {
      const sentMs = this.#pending.get(id);
      if (sentMs !== undefined) this.timesMs.push(performance.now() - sentMs);
      this.#pending.delete(id);
    }
  }

  #send(): void {
    if (this.#pending.size >= maxPending) return;
    const id = `probe-${this.#registrations.length}`;
    this.#pending.set(id, performance.now());
    this.#registrations.push(this.#cluster.register(probeJob(id)));
  }
}
