// SPDX-License-Identifier: MPL-2.0
// Submission to running of raw_exec jobs while the same agent places the jobs of the million-container challenge: simulated
// clients on real RPC connections, a few jobs of 1,000 tasks each under way at any moment. The probes have the same
// priority as the load, so each waits behind what is queued.
//   SERAI_BENCH_PROBES: how many submissions (default 15)

import { Job_Register, make } from '@serai/api';
import { nullLogger, nullMetrics, systemClock, systemRandom, TaskSet } from '#base';
import { ConnectionPool, clientPool, Router, ServersCaller, tcpDial } from '#rpc';
import { SimulatedClient } from './c2m/simulated-client.ts';
import { challengeJob, scaleOf, simulatedNode } from './c2m/world.ts';
import { recordFigure } from './figures.ts';
import { DevAgent, percentile } from './submit/dev-agent.ts';

const nodes = 1_000;
const probes = Number(process.env['SERAI_BENCH_PROBES'] ?? 15);
/** Number of background jobs that are waiting for placement at any time. */
const underWay = 2;
const datacenter = 'load';

const agent = new DevAgent();
const tasks = new TaskSet(nullLogger);
const pool = new ConnectionPool(clientPool, {
  clock: systemClock,
  log: nullLogger,
  metrics: nullMetrics,
  dial: tcpDial(systemClock),
  reverse: new Router(),
});
const rpc = new ServersCaller(
  { servers: [`${agent.host}:4647`], region: 'global' },
  { pool, clock: systemClock, random: systemRandom, log: nullLogger },
);
const scale = { ...scaleOf(1_000_000), nodes };
const clients: SimulatedClient[] = [];
let running = 0;
let started = 0;
let stopped = false;

async function keepLoading(): Promise<void> {
  while (!stopped) {
    if (started * scale.perJob - running < underWay * scale.perJob) {
      const Job = { ...challengeJob(started, scale), Datacenters: [datacenter] };
      started += 1;
      await rpc.call(Job_Register, make(Job_Register.request, { Region: 'global', Job }));
    } else await systemClock.sleep(20);
  }
}

try {
  await agent.ready();
  await rpc.start();
  for (let i = 0; i < nodes; i++) {
    const node = { ...simulatedNode(i), Datacenter: datacenter };
    const onRunning = (jobs: readonly string[]): void => {
      running += jobs.length;
    };
    const client = new SimulatedClient(node, { rpc, clock: systemClock, tasks, onRunning });
    clients.push(client);
    await client.start();
  }
  const loading = keepLoading();
  const times: number[] = [];
  const startMs = performance.now();
  for (let i = 0; i < probes; i++) times.push(await agent.submit(`probe-${i}`));
  const seconds = (performance.now() - startMs) / 1000;
  stopped = true;
  await loading;
  const medianMs = Number(percentile(times, 0.5));
  console.log(`submit to running under load: median ${medianMs} ms`);
  recordFigure({ what: 'A real process, submission to running', value: medianMs, unit: 'ms' });
  console.log(`meanwhile ${Math.round(running / seconds)} allocations/s were placed and reported as running`);
} finally {
  stopped = true;
  for (const client of clients) client.stop();
  await tasks.stop();
  await rpc.stop();
  await pool.stop();
  await agent.stop();
}
