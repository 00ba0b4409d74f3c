// SPDX-License-Identifier: MPL-2.0
// Imports a Nomad cluster with 1,000 jobs and 10,000 allocations into one server, which runs from the built binary with
// its state on disk. Measures how long the import takes and when the server accepts the next write. Limits: 10 s and 5
// s. A second server then imports the same data from the first with `serai import nomad`, which reads it through
// Nomad's API.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { mockAlloc, mockJob, mockNode } from '#testing';

const jobs = 1_000;
const perJob = 10;
const nodes = 200;
const root = join(import.meta.dirname, '../../../..');
/** Loopback addresses that no other process listens on. */
const hosts = [8, 9].map((last) => `127.${130 + (process.pid % 40)}.${1 + (process.pid % 200)}.${last}`);
const [address = '', second = ''] = hosts.map((host) => `http://${host}:4646`);

function* bundle(): Generator<string> {
  const line = (kind: string, value: unknown): string => `${JSON.stringify([kind, value])}\n`;
  yield line('cluster', { Region: 'global', Index: 50_000 });
  // The nodes are down, so they are not contacted.
  const machines = Array.from({ length: nodes }, (_, i) =>
    mockNode({ Name: `n-${i}`, Status: 'down', HTTPAddr: `${hosts[0]}:1` }),
  );
  for (const node of machines) yield line('node', { ...node, SecretID: '' });
  for (let i = 0; i < jobs; i++) {
    const ID = `job-${i}`;
    const job = mockJob({
      ID,
      Name: ID,
      CreateIndex: 100 + i,
      ModifyIndex: 100 + i,
      JobModifyIndex: 100 + i,
    });
    yield line('job', job);
    for (let k = 0; k < perJob; k++) {
      const node = machines[(i * perJob + k) % nodes];
      const alloc = mockAlloc({ JobID: ID, Name: `${ID}.web[${k}]`, NodeID: node?.ID ?? '', Job: job });
      const { CreateIndex, Version } = job;
      yield line('alloc', { ...alloc, ClientStatus: 'running', Job: { CreateIndex, Version } });
    }
  }
}

async function untilLeader(address: string): Promise<void> {
  for (let i = 0; i < 300; i++) {
    const leader = await fetch(`${address}/v1/status/leader`)
      .then((answer) => (answer.ok ? answer.text() : ''))
      .catch(() => '');
    if (leader.length > 4) return;
    await sleep(100);
  }
  throw new Error('no leader after 30 s');
}

const send = (path: string, body: string): Promise<Response> =>
  fetch(`${address}${path}`, { method: 'PUT', body });

/** Returns the server's CPU time. Wall-clock time means little on a busy machine. */
function cpuSeconds(): number {
  const fields = readFileSync(`/proc/${agents[0]?.pid}/stat`, 'utf8').split(' ');
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

async function run(): Promise<void> {
  await untilLeader(address);
  const text = [...bundle()].join('');
  console.log(`${jobs} jobs, ${jobs * perJob} allocations: ${(text.length / 1e6).toFixed(0)} MB`);
  const started = performance.now();
  const before = cpuSeconds();
  const answer = await send('/v1/operator/import', text);
  if (!answer.ok) throw new Error(await answer.text());
  await answer.text();
  const imported = performance.now();
  const cpu = cpuSeconds() - before;
  const written = await send('/v1/var/first', JSON.stringify({ Path: 'first', Items: { a: 'b' } }));
  if (!written.ok) throw new Error(await written.text());
  console.log(
    `imported in ${seconds(imported - started)} s (${cpu.toFixed(1)} s of CPU time), next change taken after ${seconds(performance.now() - imported)} s`,
  );
  await untilLeader(second);
  const begun = performance.now();
  const flags = [`-address=${address}`, `-to=${second}`, `-journal=${join(directory, 'journal.json')}`];
  const { stdout } = await promisify(execFile)(join(root, 'serai'), ['import', 'nomad', ...flags]);
  if (!stdout.includes(`${jobs} jobs`)) throw new Error(stdout);
  console.log(`serai import nomad, from the checks to the end: ${seconds(performance.now() - begun)} s`);
}

const seconds = (ms: number): string => (ms / 1000).toFixed(2);

const directory = mkdtempSync(join(tmpdir(), 'serai-import-'));

function start(host: string): ChildProcess {
  const file = join(directory, `${host}.hcl`);
  const advertise = ['http', 'rpc', 'serf'].map((name) => `${name} = "${host}"`).join('\n');
  writeFileSync(file, `advertise {\n${advertise}\n}`);
  const flags = [
    '-server',
    '-bootstrap-expect=1',
    `-data-dir=${join(directory, host)}`,
    `-bind=${host}`,
    `-config=${file}`,
  ];
  return spawn(join(root, 'serai'), ['agent', ...flags], { stdio: ['ignore', 'ignore', 'inherit'] });
}

const agents = hosts.map(start);
const ended = agents.map((agent) => new Promise((resolve) => agent.once('exit', resolve)));
try {
  await run();
} finally {
  for (const agent of agents) agent.kill('SIGTERM');
  await Promise.all(ended);
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
}
