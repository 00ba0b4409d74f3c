// SPDX-License-Identifier: MPL-2.0
// A job that has not served for a minute appears in `attention`. The processes decide whether it serves, not the state.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Attention } from '@serai/api';
import type { Api } from '../../stage/api.ts';
import type { Cluster } from '../../stage/cluster.ts';
import { type AllocRow, taskProcesses } from '../../stage/truth.ts';

const noticeWithinMs = 60_000;
const sampleMs = 2_000;
const answerMs = 5_000;

interface JobRow {
  readonly ID: string;
  readonly Type: string;
  readonly Stop: boolean;
}

export class ServingWatch {
  readonly #api: Api;
  readonly #directory: string;
  /** Since when each job has neither served nor been listed, by ID. */
  #sinceMs = new Map<string, number>();

  constructor(cluster: Cluster) {
    this.#api = cluster.api.hasty(answerMs);
    this.#directory = cluster.directory;
  }

  /** Checks until the signal aborts, and reports each outage that stays unlisted. */
  async run(signal: AbortSignal, report: (text: string) => void): Promise<void> {
    while (!signal.aborted) {
      // The minute starts again while the server is down.
      const unlisted = await this.unlisted().catch((): string[] => []);
      const nowMs = performance.now();
      this.#sinceMs = new Map(unlisted.map((id) => [id, this.#sinceMs.get(id) ?? nowMs]));
      for (const [id, sinceMs] of this.#sinceMs)
        if (nowMs - sinceMs > noticeWithinMs) {
          report(`${id} has not served for a minute, and is not in attention`);
          this.#sinceMs.delete(id);
        }
      await sleep(sampleMs);
    }
  }

  /** Returns the jobs that should serve, but have no process and are not in `attention`. */
  async unlisted(): Promise<string[]> {
    const jobs = await this.#api.get<readonly JobRow[]>('/v1/jobs');
    const allocs = await this.#api.get<readonly AllocRow[]>('/v1/allocations');
    const { Items } = await this.#api.get<Attention>('/v1/operator/attention');
    const running = new Set(taskProcesses(this.#directory).map(({ alloc }) => alloc));
    const known = new Set([
      ...allocs.filter(({ ID }) => running.has(ID)).map(({ JobID }) => JobID),
      ...(Items ?? []).filter((item) => item.Object === 'job').map(({ ID }) => ID),
    ]);
    return jobs
      .filter(({ ID, Type, Stop }) => !Stop && Type !== 'batch' && !known.has(ID))
      .map(({ ID }) => ID);
  }
}
