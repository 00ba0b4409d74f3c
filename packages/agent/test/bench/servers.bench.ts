// SPDX-License-Identifier: MPL-2.0
// Runs three servers, each with its own etcd, on this machine. Measures their resource usage, and their combined read
// throughput compared with the leader alone. The measurements alternate, and only the ratios are meaningful when all
// processes share a few cores.

import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { eventually, waitTimeoutMs } from '../e2e/stage/program.ts';
import { Stage, type TestAgent } from '../e2e/stage/stage.ts';
import { threeServers } from '../e2e/stage/three-servers.ts';

const port = 4646;
const jobs = 100;
/** Time for the servers to settle before their memory is read. */
const idleMs = 10_000;
/** Linux counts CPU time in hundredths of a second. */
const tickMs = 10;

interface Pair {
  readonly address: string;
  readonly server: number;
  readonly etcd: number;
}

/** Returns the process IDs of each server and its etcd. */
function pairsOf(stage: Stage, servers: readonly TestAgent[]): Pair[] {
  return servers.map(({ address, running }, at) => {
    const about = readFileSync(join(stage.directory, `s${at + 1}/server/etcd/process.json`), 'utf8');
    return { address, server: running.pid, etcd: (JSON.parse(about) as { pid: number }).pid };
  });
}

function residentMb(pid: number): string {
  const kb = Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  return (kb / 1024).toFixed(0);
}

/** Returns the total CPU time of all the processes so far. */
function usedMs(pairs: readonly Pair[]): number {
  let ticks = 0;
  for (const pid of pairs.flatMap(({ server, etcd }) => [server, etcd])) {
    // The process name may contain spaces. User and system time are the 12th and 13th fields after it.
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
    ticks += Number(fields[11]) + Number(fields[12]);
  }
  return ticks * tickMs;
}

function tellMemory(pairs: readonly Pair[], leader: string, when: string): void {
  for (const { address, server, etcd } of pairs) {
    const role = address === leader ? 'leader' : 'follower';
    console.log(`${when}, ${role}: ${residentMb(server)} MB RSS, its etcd ${residentMb(etcd)} MB`);
  }
}

async function register(server: TestAgent): Promise<void> {
  for (let i = 0; i < jobs; i++) {
    const Tasks = [{ Name: 't', Driver: 'raw_exec', Config: { command: '/bin/true' } }];
    const Job = { ID: `job-${i}`, Datacenters: ['dc1'], TaskGroups: [{ Name: 'g', Count: 1, Tasks }] };
    const body = JSON.stringify({ Job });
    const answer = await fetch(`${server.env['NOMAD_ADDR']}/v1/jobs`, { method: 'PUT', body });
    if (!answer.ok) throw new Error(await answer.text());
  }
}

interface Answered {
  readonly requests: number;
  readonly ms: number;
}

interface Side {
  readonly path: string;
  readonly hosts: readonly string[];
}

async function load(sides: readonly Side[]): Promise<Answered[]> {
  const file = fileURLToPath(new URL('./http/pair-load.ts', import.meta.url));
  const asked = sides.map((side) => ({ ...side, port, token: '' }));
  const generator = spawn(process.execPath, [file, JSON.stringify({ sides: asked, turns: 100, turnMs: 25 })]);
  generator.stderr.pipe(process.stderr);
  return JSON.parse(await text(generator.stdout)) as Answered[];
}

async function tellReads(pairs: readonly Pair[], leader: string): Promise<void> {
  const all = pairs.map(({ address }) => address);
  const kinds = ['stale', 'consistent'];
  for (const path of ['/v1/jobs', '/v1/job/job-7']) {
    const sides = kinds.flatMap((kind) =>
      [all, [leader]].map((hosts) => ({ path: `${path}?${kind}`, hosts })),
    );
    // Warm up the JIT compiler.
    await load(sides);
    const rates = (await load(sides)).map(({ requests, ms }) => Math.round((1000 * requests) / ms));
    for (const [at, kind] of kinds.entries()) {
      const before = usedMs(pairs);
      const [alone] = await load(sides.slice(2 * at, 2 * at + 1));
      const us = Math.round((1000 * (usedMs(pairs) - before)) / (alone?.requests ?? 1));
      console.log(
        `GET ${path}, ${kind}: ${rates[2 * at]}/s from three servers, ${rates[2 * at + 1]}/s from the leader; ${us} us of processor each, servers and etcds`,
      );
    }
  }
}

async function leaderOf(server: TestAgent): Promise<string> {
  const answer = await fetch(`${server.env['NOMAD_ADDR']}/v1/status/leader`);
  return ((await answer.json()) as string).split(':')[0] ?? '';
}

const closing: (() => unknown)[] = [];
const stage = new Stage({ after: (close) => void closing.push(close as () => unknown) });
try {
  const servers = await threeServers(stage);
  const [first] = servers;
  if (!first) throw new Error('no server');
  await eventually('one may fail', waitTimeoutMs, async () => {
    const answer = await fetch(`${first.env['NOMAD_ADDR']}/v1/operator/autopilot/health`);
    return ((await answer.json()) as { FailureTolerance: number }).FailureTolerance === 1 || undefined;
  });
  await new Promise((resolve) => setTimeout(resolve, idleMs));
  const pairs = pairsOf(stage, servers);
  const leader = await leaderOf(first);
  tellMemory(pairs, leader, 'idle');
  await register(first);
  await tellReads(pairs, leader);
  tellMemory(pairs, leader, 'after these requests');
} finally {
  for (const close of closing) await close();
}
