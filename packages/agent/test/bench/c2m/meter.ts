// SPDX-License-Identifier: MPL-2.0
// Records what a user observes while the challenge runs: allocation counts over time, and response latencies.

import { setTimeout as sleep } from 'node:timers/promises';
import type { JobListStub } from '@serai/api';
import { percentile } from '../submit/dev-agent.ts';
import type { BenchServer } from './server.ts';

export interface Sample {
  readonly seconds: number;
  /** CPU time of all the server's threads so far. */
  readonly cpuSeconds: number;
  readonly placed: number;
  readonly running: number;
}

/** Interval between job list requests, in milliseconds. */
const sampleMs = 500;
/** Interval between trivial requests that measure latency, in milliseconds. */
const turnMs = 40;
/** Number of samples between progress lines. */
const progressEvery = 20;
/** Time after which the challenge is aborted, in seconds. */
const timeoutSeconds = 1_800;

export class Meter {
  readonly samples: Sample[] = [];
  readonly listsMs: number[] = [];
  readonly turnsMs: number[] = [];
  readonly #server: BenchServer;
  readonly #startMs = performance.now();

  constructor(server: BenchServer) {
    this.#server = server;
  }

  /** Takes samples until `total` allocations of the challenge are running. */
  async until(total: number): Promise<void> {
    const every = async (pauseMs: number, ask: () => Promise<unknown>): Promise<void> => {
      for (; (this.samples.at(-1)?.running ?? 0) < total; await sleep(pauseMs)) await ask();
    };
    await Promise.all([
      every(sampleMs, () => this.#take()),
      every(turnMs, () => this.#timed('/v1/status/leader', this.turnsMs)),
    ]);
  }

  async #timed(path: string, timesMs: number[]): Promise<Buffer> {
    const sinceMs = performance.now();
    const answer = await this.#server.bytes(path);
    timesMs.push(performance.now() - sinceMs);
    return answer;
  }

  async #take(): Promise<void> {
    const jobs = JSON.parse(String(await this.#timed('/v1/jobs', this.listsMs))) as readonly JobListStub[];
    const groups = jobs
      .filter(({ ID }) => ID.startsWith('challenge-'))
      .flatMap(({ JobSummary }) => Object.values(JobSummary?.Summary ?? {}));
    const running = groups.reduce((sum, { Running }) => sum + Running, 0);
    const placed = groups.reduce((sum, { Starting }) => sum + Starting, running);
    const seconds = (performance.now() - this.#startMs) / 1000;
    this.samples.push({ seconds, cpuSeconds: this.#server.cpuSeconds, placed, running });
    const progress = `${seconds.toFixed(0)} s: ${placed} placed, ${running} running`;
    if (seconds > timeoutSeconds) throw new Error(`given up after ${progress}`);
    if (this.samples.length % progressEvery === 0) console.error(progress);
  }
}

export function spreadOf(timesMs: readonly number[]): string {
  const longest = Math.max(...timesMs).toFixed(0);
  return `p50 ${percentile(timesMs, 0.5)} ms, p99 ${percentile(timesMs, 0.99)} ms, longest of ${timesMs.length} ${longest} ms`;
}
