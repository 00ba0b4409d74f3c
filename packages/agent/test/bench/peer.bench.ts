// SPDX-License-Identifier: MPL-2.0
// The same work for Serai and for another program that speaks Nomad's API, one after the other on the same machine: start,
// memory, submission to running, requests by kind with and without TLS, jobs of 1,000 tasks on simulated nodes. What counts is
// the last column. Both run in a network of their own that leads nowhere.
//   PEER_NOMAD=/path/of/nomad npm run bench -- peer       needs root and Linux

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Job } from '@serai/api';
import { nullLogger, nullMetrics, systemClock, systemRandom, TaskSet } from '#base';
import { ConnectionPool, clientPool, Router, ServersCaller, tcpDial } from '#rpc';
import { TestCa } from '#testing';
import { SimulatedClient } from './c2m/simulated-client.ts';
import { challengeJob, simulatedNode } from './c2m/world.ts';
import { recordFigure } from './figures.ts';
import { type Certificates, Contender } from './peer/contender.ts';

const serai = join(import.meta.dirname, '../../../../serai');
const insideVariable = 'SERAI_BENCH_INSIDE';
const simulatedNodes = 200;
const datacenter = 'simulated';
const listedJobs = 100;
const submissions = 10;
const largeJobs = 3;
/** Load of each kind of request. */
const seconds = 2;
const idleMs = 6_000;
const paths = {
  'GET /v1/status/leader': '/v1/status/leader',
  'GET /v1/jobs, 100 jobs': '/v1/jobs',
  'GET /v1/job/:id': '/v1/job/listed-7',
  'GET /v1/allocations': '/v1/allocations',
  'GET /v1/nodes': '/v1/nodes',
  'GET /v1/metrics': '/v1/metrics',
} as const;

/** By what was measured; `less`: the smaller figure is the better one. */
type Figures = Map<string, { readonly value: number; readonly unit: string; readonly less: boolean }>;

async function compare(peer: string): Promise<void> {
  const ca = await TestCa.create();
  const pair = async (role: 'server' | 'cli') => {
    const { certificatePem: cert, keyPem: key } = await ca.issue({ role });
    return { cert, key };
  };
  const tls = { ca: ca.issuer.certificatePem, server: await pair('server'), user: await pair('cli') };
  const ours = await measure(serai, tls);
  const theirs = await measure(peer, tls);
  console.log('| what | Serai | peer | Serai is better by |\n|---|--:|--:|--:|');
  for (const [name, { value, unit, less }] of ours) {
    const other = theirs.get(name)?.value ?? Number.NaN;
    if (!name.includes('per CPU second')) recordFigure({ what: name, value, unit, peer: other });
    const factor = less ? other / value : value / other;
    const shown = (figure: number): string =>
      `${figure < 10 ? figure.toFixed(1) : Math.round(figure)} ${unit}`;
    console.log(`| ${name} | ${shown(value)} | ${shown(other)} | ${factor.toFixed(2)} |`);
  }
}

async function measure(program: string, tls: Certificates): Promise<Figures> {
  console.error(`measuring ${program}: a minute on a machine that does nothing else`);
  const figures: Figures = new Map();
  const less = (name: string, value: number, unit: string) => figures.set(name, { value, unit, less: true });
  const agent = new Contender(program);
  try {
    less('Agent start, until its node is ready', await agent.ready(), 'ms');
    await sleep(idleMs);
    less('Memory, idle', agent.memoryMb, 'MB');
    less('Job submission, until its task runs', await submitted(agent), 'ms');
    const world = await simulate();
    try {
      await fill(agent);
      await rates(agent, figures, '');
      const perSecond = await placements(agent);
      figures.set('Placements for jobs of 1,000 tasks', { value: perSecond, unit: '/s', less: false });
    } finally {
      await world();
    }
  } finally {
    await agent.stop();
  }
  const busy = new Contender(program);
  try {
    await busy.ready();
    less('Memory with 100 running tasks', await memoryWithTasks(busy), 'MB');
  } finally {
    await busy.stop();
  }
  const secured = new Contender(program, tls);
  try {
    await secured.ready();
    const world = await simulate();
    try {
      await fill(secured);
      await rates(secured, figures, ', mTLS');
      const { wall } = await secured.rate('/v1/status/leader', seconds, true);
      figures.set('New connections, mTLS', { value: wall, unit: '/s', less: false });
    } finally {
      await world();
    }
  } finally {
    await secured.stop();
  }
  return figures;
}

async function rates(agent: Contender, figures: Figures, suffix: string): Promise<void> {
  for (const [name, path] of Object.entries(paths)) {
    const { wall, cpu } = await agent.rate(path, seconds);
    figures.set(name + suffix, { value: wall, unit: '/s', less: false });
    figures.set(`${name + suffix}, per CPU second`, { value: cpu, unit: '/s', less: false });
  }
}

/** One job at a time, each with a process. */
async function submitted(agent: Contender): Promise<number> {
  const times: number[] = [];
  for (let i = 0; i < submissions; i++) {
    const ID = `run-${i}`;
    const task = { Name: 't', Driver: 'raw_exec', Config: { command: '/bin/sleep', args: ['600'] } };
    const TaskGroups = [{ Name: 'g', Count: 1, Tasks: [{ ...task, Resources: { CPU: 20, MemoryMB: 16 } }] }];
    const sinceMs = performance.now();
    await agent.ask('PUT', '/v1/jobs', {
      Job: { ID, Name: ID, Type: 'service', Datacenters: ['dc1'], TaskGroups },
    });
    await agent.until(`${ID} runs`, async () => {
      const allocs = await agent.ask<readonly { readonly ClientStatus: string }[]>(
        'GET',
        `/v1/job/${ID}/allocations`,
      );
      return allocs.some(({ ClientStatus }) => ClientStatus === 'running');
    });
    times.push(performance.now() - sinceMs);
    await agent.ask('DELETE', `/v1/job/${ID}?purge=true`);
  }
  return times.toSorted((a, b) => a - b)[times.length >> 1] ?? 0;
}

/** Returns the memory of an agent and its helper processes while it runs 100 tasks, without that of the tasks. */
async function memoryWithTasks(agent: Contender): Promise<number> {
  const Count = 100;
  const task = { Name: 't', Driver: 'raw_exec', Config: { command: '/bin/sleep', args: ['600'] } };
  const Tasks = [
    { ...task, Resources: { CPU: 1, MemoryMB: 10 }, LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 } },
  ];
  const TaskGroups = [{ Name: 'g', Count, Tasks, EphemeralDisk: { SizeMB: 10 } }];
  await agent.ask('PUT', '/v1/jobs', { Job: { ID: 'many', Datacenters: ['dc1'], TaskGroups } });
  const running = async (): Promise<number> => {
    type Summary = { readonly Summary: Record<string, { readonly Running: number }> };
    return (await agent.ask<Summary>('GET', '/v1/job/many/summary')).Summary['g']?.Running ?? 0;
  };
  await agent.until('all tasks run', async () => (await running()) === Count);
  await sleep(idleMs);
  const memoryMb = agent.memoryMb;
  await agent.ask('DELETE', '/v1/job/many');
  await agent.until('all tasks have stopped', async () => (await running()) === 0);
  return memoryMb;
}

/** Clients that make the real calls and run nothing. Returns what ends them. */
async function simulate(): Promise<() => Promise<void>> {
  const tasks = new TaskSet(nullLogger);
  const dependencies = { clock: systemClock, log: nullLogger };
  const pool = new ConnectionPool(clientPool, {
    ...dependencies,
    metrics: nullMetrics,
    dial: tcpDial(systemClock),
    reverse: new Router(),
  });
  const servers = { servers: ['127.0.0.1:4647'], region: 'global' };
  const rpc = new ServersCaller(servers, { ...dependencies, pool, random: systemRandom });
  await rpc.start();
  const clients = Array.from({ length: simulatedNodes }, (_, i) => {
    const node = { ...simulatedNode(i), Datacenter: datacenter };
    return new SimulatedClient(node, { rpc, clock: systemClock, tasks, onRunning: () => {} });
  });
  for (const client of clients) await client.start();
  return async () => {
    for (const client of clients) client.stop();
    await tasks.stop();
    await rpc.stop();
    await pool.stop();
  };
}

function simulatedJob(ID: string, perJob: number): Job {
  return { ...challengeJob(0, { nodes: 0, jobs: 0, perJob }), ID, Name: ID, Datacenters: [datacenter] };
}

/** Returns when its evaluation is done. */
async function place(agent: Contender, job: Job): Promise<void> {
  const { EvalID } = await agent.ask<{ readonly EvalID: string }>('PUT', '/v1/jobs', { Job: job });
  let seen = { Status: 'pending', ModifyIndex: 1 };
  while (seen.Status === 'pending')
    seen = await agent.ask('GET', `/v1/evaluation/${EvalID}?index=${seen.ModifyIndex}&wait=10s`);
  if (seen.Status !== 'complete') throw new Error(`the evaluation of ${job.ID} is ${seen.Status}`);
}

async function fill(agent: Contender): Promise<void> {
  const jobs = Array.from({ length: listedJobs }, (_, i) => simulatedJob(`listed-${i}`, 1));
  await Promise.all(jobs.map((job) => place(agent, job)));
}

async function placements(agent: Contender): Promise<number> {
  const tasks = 1_000;
  const sinceMs = performance.now();
  const jobs = Array.from({ length: largeJobs }, (_, i) => simulatedJob(`large-${i}`, tasks));
  await Promise.all(jobs.map((job) => place(agent, job)));
  return (largeJobs * tasks) / ((performance.now() - sinceMs) / 1_000);
}

const peer = process.env['PEER_NOMAD'] ?? '';
if (peer === '') console.log('PEER_NOMAD names no program: nothing to compare with');
else if (process.env[insideVariable] === undefined) {
  const own = [process.execPath, ...process.execArgv, import.meta.filename];
  const alone = ['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...own];
  const env = { ...process.env, [insideVariable]: '1' };
  process.exitCode = spawnSync('unshare', alone, { stdio: 'inherit', env }).status ?? 1;
} else await compare(peer);
