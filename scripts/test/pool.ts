// SPDX-License-Identifier: MPL-2.0
// Runs jobs side by side so that two cores stay busy without starving tests that have timeouts.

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
  ['waiting'],
];

/** Jobs of one kind start in the given order. */
export async function runJobs(jobs: readonly Job[]): Promise<void> {
  const queues = Map.groupBy(jobs, ({ kind }) => kind);
  await Promise.all(
    workers.map(async (kinds) => {
      for (const kind of kinds) {
        const queue = queues.get(kind) ?? [];
        for (let job = queue.shift(); job; job = queue.shift()) await job.run();
      }
    }),
  );
}
