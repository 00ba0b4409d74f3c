// SPDX-License-Identifier: MPL-2.0
// One run of the challenge against one program: fills the cluster, then kills and restarts its servers.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { JobListStub, NodeListStub } from '@serai/api';
import { percentile } from '../submit/dev-agent.ts';
import { clientsApart } from './clients.ts';
import { BenchCluster } from './cluster.ts';
import { type LeaderFault, loseLeader } from './leader-fault.ts';
import { Probes, probeJob } from './probes.ts';
import { challengeJob, type Scale, scaleOf } from './world.ts';

export interface Run {
  readonly program: string;
  readonly servers: number;
  readonly allocations: number;
  readonly perNode: number | undefined;
  /** After this time, the run continues with the allocations that are running by then. */
  readonly fillSeconds: number;
  readonly leaderFaults: readonly LeaderFault[];
}

export interface Measurements {
  readonly running?: number;
  readonly allocationsPerSecond?: number;
  readonly peakMb?: number;
  readonly probeP99Ms?: number;
  readonly restartSeconds?: number;
}

/** Number of jobs that are submitted concurrently. */
const submitters = 4;
/** Interval between job list requests, in milliseconds. */
const sampleMs = 200;
/** Interval between progress lines, in milliseconds. */
const progressMs = 10_000;

/** Passes on each measurement as soon as it is known, so that a run that fails later keeps it. */
export async function measure(run: Run, report: (measured: Measurements) => void): Promise<void> {
  const scale = scaleOf(run.allocations, run.perNode);
  await using cluster = await BenchCluster.start(run.program, run.servers);
  const probes = new Probes(cluster);
  const servers = { ...cluster.rpcServers, failsOver: run.leaderFaults.length > 0 };
  const clients = await clientsApart(scale.nodes, servers, (jobs) => probes.running(jobs));
  let running = 0;
  try {
    const startMs = performance.now();
    const cpuSeconds = cluster.total('cpuSeconds');
    probes.start();
    [running] = await Promise.all([untilRunning(cluster, run), submitJobs(cluster, scale)]);
    const allocationsPerSecond = (1_000 * running) / (performance.now() - startMs);
    report({ running, allocationsPerSecond, peakMb: cluster.total('peakMb') });
    const cpuUs = Math.round((1e6 * (cluster.total('cpuSeconds') - cpuSeconds)) / running);
    console.log(
      `${cpuUs} us of the servers' CPU time per allocation; clients ${clients.cpuSeconds().toFixed(1)} s`,
    );
    console.table(cluster.usage);
    await (running < run.allocations ? probes.abandon() : probes.stop());
    report({ probeP99Ms: Number(percentile(probes.timesMs, 0.99)) });
    console.log(`one-task job, submission to running: ${spreadOf(probes.timesMs)}`);
    const nodes = await cluster.ask<readonly NodeListStub[]>('/v1/nodes');
    console.log(`nodes that are not ready: ${nodes.filter(({ Status }) => Status !== 'ready').length}`);
    if (run.leaderFaults.length > 0) await assertFilled(cluster, run, running);
  } finally {
    await clients.stop();
  }
  await cluster.kill();
  report({ restartSeconds: await restart(cluster, running) });
  console.table(cluster.usage);
}

/** Checks that the fill has finished, and that every live server has each allocation exactly once. */
async function assertFilled(cluster: BenchCluster, { allocations }: Run, running: number): Promise<void> {
  assert.ok(running >= allocations, `the fill stalled at ${running} allocations`);
  for (const host of cluster.liveHosts)
    await cluster.until(
      `exactly ${allocations} on ${host}`,
      async () => (await countRunning(cluster, host)) === allocations,
    );
}

async function submitJobs(cluster: BenchCluster, scale: Scale): Promise<void> {
  let next = 0;
  const submit = async (): Promise<void> => {
    while (next < scale.jobs) await cluster.register(challengeJob(next++, scale));
  };
  await Promise.all(Array.from({ length: submitters }, submit));
}

/** Returns how many of the challenge's allocations are running, according to one server's own state. */
async function countRunning(cluster: BenchCluster, host?: string): Promise<number> {
  const jobs = await cluster.ask<readonly JobListStub[]>('/v1/jobs?stale&prefix=challenge-', { host });
  return jobs
    .flatMap(({ JobSummary }) => Object.values(JobSummary?.Summary ?? {}))
    .reduce((sum, { Running }) => sum + Running, 0);
}

/** Returns the number of running allocations once all run or the time is up. */
async function untilRunning(cluster: BenchCluster, run: Run): Promise<number> {
  const { allocations, fillSeconds } = run;
  const faults = [...run.leaderFaults];
  const endMs = performance.now() + 1_000 * fillSeconds;
  let running = 0;
  const progress = setInterval(() => console.log(`${running} running`), progressMs).unref();
  while (running < allocations && performance.now() < endMs) {
    await sleep(sampleMs);
    // An overloaded server may fail a request.
    running = await countRunning(cluster).catch(() => running);
    const due = faults[0] && running >= faults[0].atRunning && faults.shift();
    if (due) await loseLeader(cluster, due);
  }
  clearInterval(progress);
  return running;
}

/** Returns the seconds from the start of the servers until each lists all allocations and a job has been registered. */
async function restart(cluster: BenchCluster, allocations: number): Promise<number> {
  const startMs = performance.now();
  cluster.startAgents();
  for (const host of cluster.hosts)
    await cluster.until('the full state', async () => (await countRunning(cluster, host)) >= allocations);
  await cluster.register(probeJob('restarted'));
  return (performance.now() - startMs) / 1_000;
}

export function spreadOf(timesMs: readonly number[]): string {
  const longest = Math.max(...timesMs).toFixed(0);
  return `p50 ${percentile(timesMs, 0.5)} ms, p99 ${percentile(timesMs, 0.99)} ms, longest of ${timesMs.length} ${longest} ms`;
}
