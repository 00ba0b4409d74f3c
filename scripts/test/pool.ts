// SPDX-License-Identifier: MPL-2.0
// Runs jobs side by side so that two cores stay busy without starving tests that have timeouts.

import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

/** `compute` jobs keep a core busy. `waiting` jobs spend about half their time on timers and other processes. */
export type JobKind = 'compute' | 'waiting';

export interface Job {
  readonly kind: JobKind;
  run(): Promise<void>;
}

/** Each worker runs one job at a time, of the first of its kinds that has any left. */
const workers: readonly (readonly JobKind[])[] = [
  ['compute', 'waiting'],
  ['waiting', 'compute'],
  ['waiting'],
];

/** Number of additional jobs that may run. Each starts only while the workers leave CPU time unused. */
const maxExtraJobs = 4;
/** An additional job starts after at least this many cores were idle, on average, for `idleWindowMs`. */
const minIdleCores = 0.4;
const idleWindowMs = 3_000;

const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);

/** Starts additional jobs whenever the CPU is idle, until `signal` aborts. Resolves when they have ended. */
async function fillIdleTime(next: () => Job | undefined, signal: AbortSignal): Promise<void> {
  const running = new Set<Promise<void>>();
  while (!signal.aborted) {
    const idleBeforeMs = idleMs();
    const startMs = performance.now();
    await sleep(idleWindowMs, undefined, { signal }).catch(() => {});
    const idleCores = (idleMs() - idleBeforeMs) / (performance.now() - startMs);
    const job = idleCores >= minIdleCores && running.size < maxExtraJobs ? next() : undefined;
    if (!job) continue;
    const ended: Promise<void> = job.run().finally(() => running.delete(ended));
    running.add(ended);
  }
  await Promise.all(running);
}

/** Jobs of one kind start in the given order. */
export async function runJobs(jobs: readonly Job[]): Promise<void> {
  const queues = Map.groupBy(jobs, ({ kind }) => kind);
  const next = (kinds: readonly JobKind[]): Job | undefined =>
    kinds
      .map((kind) => queues.get(kind))
      .find((queue) => queue?.length)
      ?.shift();
  const workersEnded = new AbortController();
  await Promise.all([
    Promise.all(
      workers.map(async (kinds) => {
        for (let job = next(kinds); job; job = next(kinds)) await job.run();
      }),
    ).finally(() => workersEnded.abort()),
    fillIdleTime(() => next(['waiting', 'compute']), workersEnded.signal),
  ]);
}
