// SPDX-License-Identifier: MPL-2.0
// The million-container challenge: 1,000 jobs of 1,000 tasks on 5,000 simulated clients. The server is the built program with its
// state on a real disk; the clients are a process of their own, each with its connection; this one submits and watches, as a user does.
//   npm run bench -- c2m            SERAI_BENCH_SCALE=0.1 for a tenth, SERAI_BENCH_CHART=file.svg for the curve,
//                                   SERAI_BENCH_ETCD=1 for a state in an etcd of three members,
//                                   SERAI_BENCH_UNTIL=200000 to end after so many allocations,
//                                   SERAI_BENCH_PROGRAM=path for another build

import { writeFile } from 'node:fs/promises';
import type { NodeListStub } from '@serai/api';
import { chartOf } from './c2m/chart.ts';
import { clientsApart } from './c2m/clients.ts';
import { Meter, type Sample, spreadOf } from './c2m/meter.ts';
import { Probes } from './c2m/probes.ts';
import { BenchServer } from './c2m/server.ts';
import { scaleOf } from './c2m/world.ts';
import { recordFigure } from './figures.ts';
import { percentile } from './submit/dev-agent.ts';

const scale = scaleOf(Number(process.env['SERAI_BENCH_SCALE'] ?? 1));
/** Number of allocations after which the run ends. It can end early, with the full set of jobs still submitted. */
const total = Number(process.env['SERAI_BENCH_UNTIL'] ?? scale.jobs * scale.perJob);

await using server = await BenchServer.start({ etcd: process.env['SERAI_BENCH_ETCD'] !== undefined });
const probes = new Probes(server);
const clients = await clientsApart(scale.nodes, server.rpcAddress, (jobs) => probes.running(jobs));
try {
  const meter = new Meter(server);
  probes.start();
  await Promise.all([meter.until(total), server.submitJobs(scale)]);
  await probes.stop();
  const nodes = await server.ask<readonly NodeListStub[]>('/v1/nodes');
  const { samples } = meter;
  const at = (count: number): Sample => samples.find(({ placed }) => placed >= count) as Sample;
  const last = samples.at(-1) as Sample;
  console.log(`${scale.nodes} nodes, ${scale.jobs} jobs of ${scale.perJob} tasks`);
  console.log(
    `placed and durable after ${at(total).seconds.toFixed(1)} s, running after ${last.seconds.toFixed(1)} s: ${Math.round(total / last.seconds)}/s`,
  );
  for (const quarter of [1, 2, 3, 4]) {
    const [from, to] = [at((total * (quarter - 1)) / 4), at((total * quarter) / 4)];
    const count = to.placed - from.placed;
    const cpuUs = Math.round(((to.cpuSeconds - from.cpuSeconds) / count) * 1e6);
    console.log(
      `  quarter ${quarter}: ${Math.round(count / (to.seconds - from.seconds))}/s, ${cpuUs} us of the server's processor each`,
    );
  }
  console.log(
    `processor time: server ${last.cpuSeconds.toFixed(1)} s, clients ${clients.cpuSeconds().toFixed(1)} s`,
  );
  console.log(`largest resident memory of the server ${Math.round(server.peakBytes / 1e6)} MB`);
  console.log(`job of one task, submitted to running: ${spreadOf(probes.timesMs)}`);
  console.log(`GET /v1/jobs: ${spreadOf(meter.listsMs)}`);
  console.log(`GET /v1/status/leader, which waits for turns of the event loop: ${spreadOf(meter.turnsMs)}`);
  console.log(`nodes that are not ready: ${nodes.filter(({ Status }) => Status !== 'ready').length}`);
  recordFigure({
    what: `${total.toLocaleString('en-US')} allocations stored and running`,
    value: last.seconds,
    unit: 's',
    atMost: 90,
  });
  recordFigure({ what: 'Peak memory of the server', value: server.peakBytes / 1e9, unit: 'GB', atMost: 1.5 });
  const p99 = (timesMs: readonly number[]): number => Number(percentile(timesMs, 0.99));
  recordFigure({
    what: 'Meanwhile, a one-task job from submission to running, p99',
    value: p99(probes.timesMs),
    unit: 'ms',
    atMost: 1_000,
  });
  recordFigure({
    what: 'Meanwhile, `GET /v1/jobs`, p99',
    value: p99(meter.listsMs),
    unit: 'ms',
    atMost: 100,
  });
  const chart = process.env['SERAI_BENCH_CHART'];
  if (chart) await writeFile(chart, chartOf(samples));
} finally {
  await clients.stop();
}
const seconds = await server.restart();
console.log(
  `killed, and leading again after ${seconds.toFixed(1)} s with ${Math.round(server.peakBytes / 1e6)} MB`,
);
recordFigure({ what: 'Leading again after `kill -9`', value: seconds, unit: 's', atMost: 10 });
