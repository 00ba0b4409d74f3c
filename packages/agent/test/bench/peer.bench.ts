// SPDX-License-Identifier: MPL-2.0
// The same work for Serai and for Nomad, one after the other on the same machine: start, memory, submission to running,
// recovery, and requests without and with security. Each runs in namespaces of its own, without a route to other hosts.
//   PEER_NOMAD=/path/to/nomad npm run bench -- peer       needs root and Linux

import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { TestCa } from '#testing';
import { type Figure, programVersion, recordFigure } from './figures.ts';
import { runIsolated } from './isolated.ts';
import { type Certificates, Contender, taskPids } from './peer/contender.ts';

const serai = join(import.meta.dirname, '../../../../serai');
const tasks = Number(process.env['SERAI_BENCH_JOBS'] ?? 100);
const submissions = 7;
/** Time for an agent to settle before its memory is read, in milliseconds. */
const idleMs = 6_000;
/** Requests over all routes before any is measured. The JIT compiler optimizes by number of calls, not by time. */
const warmUpRequests = 50_000;
/** Seconds of load per route, for warm-up and for measurement. */
const [warmUpSeconds, loadSeconds] = [0.3, 1.5];
/** Time limit for each program. */
const timeoutSeconds = 400;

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

async function measureRequests(agent: Contender, topic: string): Promise<Figure[]> {
  for (let sent = 0; sent < warmUpRequests; )
    for (const path of Object.values(routes))
      sent += (await agent.rate(path, warmUpSeconds)).wall * warmUpSeconds;
  const figures: Figure[] = [];
  for (const [route, path] of Object.entries(routes)) {
    const { wall, cpu } = await agent.rate(path, loadSeconds);
    console.log(`${topic} ${route}: ${Math.round(wall)}/s, ${Math.round(cpu)} per CPU second`);
    figures.push({ topic, what: `\`${route}\``, value: cpu, unit: '', ratioAtLeast: 1 });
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

/** Restarts the agent with mutual TLS and ACLs, and switches to a token that can only read. */
async function secure(agent: Contender, config: string): Promise<void> {
  await agent.kill();
  await agent.startSecured(await issueCertificates(), config);
  // The agent has finished its recovery once it runs a job.
  await runJob(agent, 'secured');
  await agent.ask('PUT', '/v1/acl/policy/read', { Name: 'read', Rules: readPolicy });
  const token = { Type: 'client', Policies: ['read'] };
  agent.token = (await agent.ask<{ readonly SecretID: string }>('PUT', '/v1/acl/token', token)).SecretID;
}

async function measure(program: string): Promise<Figure[]> {
  const agent = new Contender(program);
  const startMs = await elapsedMs(() => agent.start());
  await sleep(idleMs);
  const idleMb = agent.memoryMb;
  const submitMs: number[] = [];
  for (let i = 0; i < submissions; i++) submitMs.push(await elapsedMs(() => runJob(agent, `task-${i}`)));
  const burstMs = await elapsedMs(async () => {
    for (let i = submissions; i < tasks; i++) await submit(agent, `task-${i}`);
    await untilRunning(agent, '/v1/allocations', tasks);
  });
  await sleep(idleMs);
  const busyMb = agent.memoryMb;
  const plain = await measureRequests(agent, 'plain');

  const pids = taskPids();
  const recoveryMs = await elapsedMs(async () => {
    await agent.kill();
    await agent.start();
    await runJob(agent, 'recovered');
  });
  assert.equal(taskPids().filter((pid) => pids.includes(pid)).length, tasks, 'tasks that survived');

  await secure(agent, program === serai ? seraiSecurity : '');
  const secured = await measureRequests(agent, 'secured');
  await agent.kill();

  const topic = 'headline';
  const medianMs = submitMs.sort((a, b) => a - b)[submissions >> 1] ?? Number.NaN;
  return [
    { topic, what: `Memory with ${tasks} running tasks`, value: busyMb, unit: 'MB' },
    { topic, what: 'Job submission, until its task runs', value: medianMs, unit: 'ms' },
    { topic, what: '`kill -9` of the agent, until it runs a new job', value: recoveryMs / 1_000, unit: 's' },
    { topic, what: 'Memory, idle', value: idleMb, unit: 'MB' },
    { what: 'First start, until the node is ready', value: startMs / 1_000, unit: 's' },
    { what: `${tasks - submissions} jobs in a row, until all run`, value: burstMs / 1_000, unit: 's' },
    ...plain,
    ...secured,
  ];
}

/** Runs this file again for one program. Its tasks and helper processes end with their namespace. */
function measureIsolated(program: string): Figure[] {
  console.log(`measuring ${program}`);
  using directory = mkdtempDisposableSync('/tmp/serai-peer-');
  const file = join(directory.path, 'figures.json');
  const env = { SERAI_BENCH_PROGRAM: program, SERAI_BENCH_RESULT: file };
  assert.ok(runIsolated(import.meta.filename, { timeoutSeconds, env }), `measuring ${program} failed`);
  return JSON.parse(readFileSync(file, 'utf8'));
}

const { PEER_NOMAD: nomad, SERAI_BENCH_PROGRAM: program, SERAI_BENCH_RESULT: result } = process.env;
if (program && result) writeFileSync(result, JSON.stringify(await measure(program)));
else if (nomad) {
  const peerName = `Nomad ${programVersion(nomad, 'version')}`;
  const [ours, theirs] = [measureIsolated(serai), measureIsolated(nomad)];
  const figures = ours.map((figure, i) => ({ ...figure, peer: theirs[i]?.value, peerName }));
  console.table(figures, ['topic', 'what', 'value', 'peer', 'unit']);
  figures.forEach(recordFigure);
} else console.log('PEER_NOMAD names no program: nothing to compare with');
