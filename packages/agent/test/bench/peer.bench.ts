// SPDX-License-Identifier: MPL-2.0
// The same work for Serai and for Nomad, one after the other on the same machine. A secured agent gives the figures for
// start, memory, submission, commands, requests and recovery. A second one, without TLS and ACLs, serves requests to wrk.
// Each agent runs in namespaces of its own, without a route to other hosts.
//   npm run bench -- peer       needs root and Linux; SERAI_BENCH_MODES=secured,plain adds the second agent

import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { TestCa } from '#testing';
import { nomadProgram } from '../conformance/nomad/nomad-program.ts';
import { type Figure, programVersion, recordFigure } from './figures.ts';
import { runIsolated } from './isolated.ts';
import { type Certificates, Contender, taskPids } from './peer/contender.ts';

const serai = join(import.meta.dirname, '../../../../serai');
const tasks = Number(process.env['SERAI_BENCH_JOBS'] ?? 100);
const submissions = 7;
/** Time for an agent to settle before it is measured, in milliseconds. */
const idleMs = 6_000;
/** Seconds of load per route, for warm-up and for measurement. */
const warmUpSeconds = 1;
const loadSeconds = 3;
const commands = ['node status', 'job status'] as const;
const commandRuns = 21;
/** Time limit for each agent. */
const timeoutSeconds = 300;

const routes = {
  '/v1/status/leader': '/v1/status/leader',
  '/v1/job/:id': '/v1/job/task-0',
  '/v1/job/:id/allocations': '/v1/job/task-0/allocations',
  '/v1/nodes': '/v1/nodes',
  '/v1/jobs': '/v1/jobs',
  '/v1/allocations': '/v1/allocations',
  '/v1/metrics': '/v1/metrics',
} as const;

/** The audit log as `serai up` sets it; Nomad's Community Edition has none. The rate limit is checked but never reached. */
const seraiSecurity = `audit {
  enabled = true
  sink "file" {
    rotate_bytes     = 52428800
    rotate_max_files = 11
  }
}
limits {
  rate_per_token = 10000000
}
`;

const readPolicy = `namespace "default" { policy = "read" }
node { policy = "read" }
agent { policy = "read" }
`;

async function elapsedMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

async function medianMs(runs: number, work: (run: number) => Promise<unknown>): Promise<number> {
  const times: number[] = [];
  for (let run = 0; run < runs; run++) times.push(await elapsedMs(() => work(run)));
  return times.sort((a, b) => a - b)[runs >> 1] ?? Number.NaN;
}

async function submit(agent: Contender, ID: string): Promise<void> {
  const task = {
    Name: 't',
    Driver: 'raw_exec',
    Config: { command: '/bin/sleep', args: ['3600'] },
    Resources: { CPU: 1, MemoryMB: 10 },
    LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 },
  };
  // Disable deployments, because their health reports would change the state during the measurements.
  const group = { Name: 'g', Tasks: [task], EphemeralDisk: { SizeMB: 10 }, Update: { MaxParallel: 0 } };
  await agent.ask('PUT', '/v1/jobs', { Job: { ID, Datacenters: ['dc1'], TaskGroups: [group] } });
}

function untilRunning(agent: Contender, path: string, count: number): Promise<void> {
  return agent.until(`${count} running in ${path}`, async () => {
    const allocs = await agent.ask<readonly { readonly ClientStatus: string }[]>('GET', path);
    return allocs.filter(({ ClientStatus }) => ClientStatus === 'running').length === count;
  });
}

async function runJob(agent: Contender, id: string): Promise<void> {
  await submit(agent, id);
  await untilRunning(agent, `/v1/job/${id}/allocations`, 1);
}

/** Submits the remaining jobs, and waits until all tasks run. */
async function fill(agent: Contender, running: number): Promise<void> {
  for (let i = running; i < tasks; i++) await submit(agent, `task-${i}`);
  await untilRunning(agent, '/v1/allocations', tasks);
}

async function measureRequests(agent: Contender, topic: string): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [route, path] of Object.entries(routes)) {
    await agent.rate(path, warmUpSeconds);
    const { wall, cpu } = await agent.rate(path, loadSeconds);
    const row = { what: `\`${route}\``, unit: '/s', ratioAtLeast: 1 };
    figures.push({ ...row, topic, value: wall }, { ...row, topic: `${topic}-cpu`, value: cpu });
  }
  return figures;
}

async function measureCommands(agent: Contender): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const command of commands) {
    const run = (): Promise<void> => agent.runCommand(command.split(' '));
    // The first run fills Serai's compile cache.
    await run();
    const value = await medianMs(commandRuns, run);
    figures.push({
      topic: 'headline',
      what: `The command \`${command}\``,
      value,
      unit: 'ms',
      ratioAtMost: 1,
    });
  }
  return figures;
}

async function issueCertificates(): Promise<Certificates> {
  const ca = await TestCa.create();
  const pair = async (role: 'server' | 'cli'): Promise<Certificates['user']> => {
    const { certificatePem: cert, keyPem: key } = await ca.issue({ role });
    return { cert, key };
  };
  return { ca: ca.issuer.certificatePem, server: await pair('server'), user: await pair('cli') };
}

/** Runs work with a token that can only read. */
async function asReader<T>(agent: Contender, work: () => Promise<T>): Promise<T> {
  const management = agent.token;
  await agent.ask('PUT', '/v1/acl/policy/read', { Name: 'read', Rules: readPolicy });
  const token = { Type: 'client', Policies: ['read'] };
  agent.token = (await agent.ask<{ readonly SecretID: string }>('PUT', '/v1/acl/token', token)).SecretID;
  const result = await work();
  agent.token = management;
  return result;
}

async function measureSecured(program: string): Promise<Figure[]> {
  const config = program === serai ? seraiSecurity : '';
  const agent = new Contender(program, { certificates: await issueCertificates(), config });
  const startMs = await elapsedMs(() => agent.start());
  await sleep(idleMs);
  const submitMs = await medianMs(submissions, (run) => runJob(agent, `task-${run}`));
  const burstMs = await elapsedMs(() => fill(agent, submissions));
  await sleep(idleMs);
  const busyMb = agent.memoryMb;
  const reads = await asReader(agent, async () => [
    ...(await measureCommands(agent)),
    ...(await measureRequests(agent, 'secured')),
  ]);

  const pids = taskPids();
  const recoveryMs = await elapsedMs(async () => {
    await agent.kill();
    await agent.start();
    await runJob(agent, 'recovered');
  });
  assert.equal(taskPids().filter((pid) => pids.includes(pid)).length, tasks, 'tasks that survived');
  await agent.kill();

  const topic = 'headline';
  return [
    { topic, what: `Memory with ${tasks} running tasks`, value: busyMb, unit: 'MB' },
    { topic, what: 'Job submission, until its task runs', value: submitMs, unit: 'ms' },
    { what: '`kill -9` of the agent, until it runs a new job', value: recoveryMs / 1_000, unit: 's' },
    { what: 'First start, until the node is ready', value: startMs / 1_000, unit: 's' },
    { what: `${tasks - submissions} jobs in a row, until all run`, value: burstMs / 1_000, unit: 's' },
    ...reads,
  ];
}

async function measurePlain(program: string): Promise<Figure[]> {
  const agent = new Contender(program);
  await agent.start();
  await fill(agent, 0);
  await sleep(idleMs);
  const figures = await measureRequests(agent, 'plain');
  await agent.kill();
  return figures;
}

/** Runs this file again for one agent. Its tasks and helper processes end with their namespace. */
function measureIsolated(program: string, mode: string): Figure[] {
  console.log(`measuring ${program}, ${mode}`);
  using directory = mkdtempDisposableSync('/tmp/serai-peer-');
  const file = join(directory.path, 'figures.json');
  const env = { SERAI_BENCH_PROGRAM: program, SERAI_BENCH_MODE: mode, SERAI_BENCH_RESULT: file };
  assert.ok(runIsolated(import.meta.filename, { timeoutSeconds, env }), `measuring ${program} failed`);
  return JSON.parse(readFileSync(file, 'utf8'));
}

const { SERAI_BENCH_PROGRAM: program, SERAI_BENCH_RESULT: result } = process.env;
if (program && result) {
  const measure = process.env['SERAI_BENCH_MODE'] === 'plain' ? measurePlain : measureSecured;
  writeFileSync(result, JSON.stringify(await measure(program)));
} else {
  const nomad = nomadProgram();
  const peerName = `Nomad ${programVersion(nomad, 'version')}`;
  for (const mode of (process.env['SERAI_BENCH_MODES'] ?? 'secured').split(',')) {
    const ours = measureIsolated(serai, mode);
    const theirs = measureIsolated(nomad, mode);
    const figures = ours.map((figure, i) => ({ ...figure, peer: theirs[i]?.value, peerName }));
    console.table(figures, ['topic', 'what', 'value', 'peer', 'unit']);
    figures.forEach(recordFigure);
  }
}
