// SPDX-License-Identifier: MPL-2.0
// Measures a server with many jobs, run from the built binary: its memory with 1,000 jobs and 10,000 allocations, and
// `/v1/jobs` and `/v1/metrics` with 10,000 jobs.

import { setTimeout as sleep } from 'node:timers/promises';
import { installPaths } from '#base';
import { clientsApart } from './c2m/clients.ts';
import { BenchCluster } from './c2m/cluster.ts';
import { spreadOf } from './c2m/measure.ts';
import { challengeJob } from './c2m/world.ts';

const nodes = 100;
/** Time until the agent detects that it is idle, in milliseconds. */
const restMs = 15_000;
const users = 8;

await using server = await BenchCluster.start(installPaths.launcher, 1);
let running = 0;
const clients = await clientsApart(nodes, server.rpcServers, (jobs) => {
  running += jobs.length;
});
let next = 0;

async function submit(jobs: number, perJob: number): Promise<void> {
  const wanted = running + (jobs - next) * perJob;
  const user = async (): Promise<void> => {
    while (next < jobs) await server.register(challengeJob(next++, { nodes, jobs, perJob }));
  };
  await Promise.all(Array.from({ length: Math.min(users, jobs - next) }, user));
  while (running < wanted) await sleep(20);
}

async function scrape(path: string, changes: boolean): Promise<void> {
  const timesMs: number[] = [];
  let bytes = 0;
  for (let i = 0; i < 20; i++) {
    if (changes) await submit(next + 1, 1);
    const sinceMs = performance.now();
    bytes = (await server.bytes(path)).length;
    timesMs.push(performance.now() - sinceMs);
  }
  const when = changes ? 'after a change' : 'unchanged';
  console.log(`GET ${path}, ${(bytes / 1e6).toFixed(1)} MB, ${when}: ${spreadOf(timesMs)}`);
}

try {
  await submit(1_000, 10);
  await sleep(restMs);
  console.log(
    `1,000 jobs, 10,000 allocations: ${server.total('residentMb')} MB, at most ${server.total('peakMb')} MB`,
  );
  await submit(10_000, 1);
  for (const path of ['/v1/jobs', '/v1/metrics', '/v1/metrics?format=prometheus'])
    for (const changes of [true, false]) await scrape(path, changes);
} finally {
  await clients.stop();
}
