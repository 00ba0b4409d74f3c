// SPDX-License-Identifier: MPL-2.0
// Simulates a busy week in minutes: one agent with ACLs and an audit log handles thousands of short jobs, dispatches,
// updates and watchers. Prints the agent's resource usage and latency as it runs. At the end, restarts the agent and
// compares the fresh figures with those after the week. `track.ts` runs this script in its own machine's network.

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { endProcessesOf } from '../../../stage/processes.ts';
import { eventually, Running, waitTimeoutMs } from '../../../stage/program.ts';
import { childrenOf } from '../../stage/machine.ts';

/** Interval between two rows of the table, in milliseconds. */
const sampleMs = 15_000;
/** Idle time after the load, in seconds. An allocation's metrics are reported for two minutes after it stops. */
const restingS = 135;
/** Number of users who submit jobs concurrently. */
const users = 4;
/** Paths that always have a blocking query open. */
const watched = ['/v1/jobs', '/v1/allocations', '/v1/evaluations', '/v1/nodes'];
/** How far the agent's figures after the week may exceed those of a fresh agent. */
const allowed = { memoryMb: 50, series: 400, factor: 3 };

const base = 'http://127.0.0.1:4646';
const directory = mkdtempSync(join(tmpdir(), 'serai-week-'));
const configuration = join(directory, 'agent.hcl');
let token = '';
let started = 0;

const config = `data_dir = "${directory}/data"
bind_addr = "127.0.0.1"
advertise {
  http = "127.0.0.1"
  rpc  = "127.0.0.1"
  serf = "127.0.0.1"
}
acl {
  enabled = true
}
audit {
  enabled = true
}
limits {
  http_max_conns_per_client = 0
}
server {
  enabled          = true
  bootstrap_expect = 1
  job_gc_interval  = "1m"
  job_gc_threshold = "1m"
  batch_eval_gc_threshold = "1m"
  eval_gc_threshold = "1m"
}
client {
  enabled = true
}
telemetry {
  prometheus_metrics         = true
  publish_allocation_metrics = true
  publish_node_metrics       = true
}
plugin "raw_exec" {
  config {
    enabled = true
  }
}
`;

async function call<T>(method: string, path: string, body?: unknown, signal?: AbortSignal): Promise<T> {
  const answer = await fetch(`${base}${path}`, {
    method,
    headers: { 'X-Nomad-Token': token },
    ...(signal ? { signal } : {}),
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text.slice(0, 200)}`);
  return (text.startsWith('{') || text.startsWith('[') ? JSON.parse(text) : text) as T;
}

const job = (
  ID: string,
  of: { seconds: string; type?: string; version?: string; more?: object },
): object => ({
  ID,
  Name: ID,
  Type: of.type ?? 'batch',
  ...of.more,
  TaskGroups: [
    {
      Name: 'g',
      Tasks: [
        {
          Name: 't',
          Driver: 'raw_exec',
          Config: { command: '/bin/sleep', args: [of.seconds] },
          Env: { VERSION: of.version ?? '1' },
          Resources: { CPU: 20, MemoryMB: 16 },
        },
      ],
    },
  ],
});

async function start(): Promise<Running> {
  const agent = new Running(['agent', '-config', configuration], { env: {}, cwd: directory });
  await agent.until(/agent started!/);
  return agent;
}

interface Alloc {
  readonly TaskStates: Readonly<
    Record<string, { readonly Events: readonly { readonly Type: string; readonly Time: number }[] }>
  > | null;
  readonly CreateTime: number;
}

/** Returns the median time from an allocation's creation to the start of its task, in milliseconds. */
async function processStartMs(): Promise<number> {
  const times: number[] = [];
  for (let i = 0; i < 9; i++) {
    const id = `probe-${started++}`;
    await call('PUT', '/v1/jobs', { Job: job(id, { seconds: '0' }) });
    const ms = await eventually('a probe has started', waitTimeoutMs, async () => {
      const [alloc] = await call<Alloc[]>('GET', `/v1/job/${id}/allocations`);
      const event = alloc?.TaskStates?.['t']?.Events.find(({ Type }) => Type === 'Started');
      return alloc && event ? (event.Time - alloc.CreateTime) / 1e6 : undefined;
    });
    times.push(ms);
  }
  return middle(times);
}

async function listMs(): Promise<number> {
  const times: number[] = [];
  for (let i = 0; i < 21; i++) {
    const sinceMs = performance.now();
    await call('GET', '/v1/jobs');
    times.push(performance.now() - sinceMs);
  }
  return middle(times);
}

const middle = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;

/** Resource usage that can be measured while the agent is busy. */
interface Held {
  readonly memoryMb: number;
  readonly heapMb: number;
  readonly buffersMb: number;
  readonly series: number;
  /** Number of allocation directories on disk. */
  readonly directories: number;
}
interface Sample extends Held {
  readonly listMs: number;
  readonly startMs: number;
}

async function held(agent: Running): Promise<Held> {
  const text = await call<string>('GET', '/v1/metrics?format=prometheus');
  const megabytes = (name: string): number =>
    Math.round(
      Number(new RegExp(`^nomad_runtime_${name}_bytes\\S* (\\S+)$`, 'm').exec(text)?.[1] ?? 0) / 2 ** 20,
    );
  return {
    memoryMb: residentMb(agent),
    heapMb: megabytes('heap'),
    buffersMb: megabytes('external'),
    series: text.split('\n').filter((line) => line !== '' && !line.startsWith('#')).length,
    directories: readdirSync(join(directory, 'data/alloc')).length,
  };
}

async function sample(agent: Running): Promise<Sample> {
  return { ...(await held(agent)), listMs: await listMs(), startMs: await processStartMs() };
}

function residentMb({ pid }: Running): number {
  const of = (id: number): number =>
    Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${id}/status`, 'utf8'))?.[1] ?? 0);
  return Math.round(Math.max(of(pid), ...childrenOf(pid).map(of)) / 1024);
}

function row(name: string, of: Held & Partial<Sample>): void {
  const columns = [
    `${of.memoryMb} MB`,
    `${of.heapMb} MB`,
    `${of.buffersMb} MB`,
    of.series,
    of.directories,
    of.listMs === undefined ? '' : `${of.listMs.toFixed(1)} ms`,
    of.startMs === undefined ? '' : `${of.startMs.toFixed(0)} ms`,
  ];
  console.log(`| ${name} | ${started} | ${columns.join(' | ')} |`);
}

/**
 * Waits for an evaluation as `job run` does, so that on a slow machine users submit only as fast as the agent can serve
 * them.
 */
async function placed(id: string): Promise<void> {
  let seen = { Status: 'pending', ModifyIndex: 1 };
  while (seen.Status === 'pending')
    seen = await call('GET', `/v1/evaluation/${id}?index=${seen.ModifyIndex}&wait=10s`);
}

/** Simulates all kinds of users until the signal is aborted. */
function work(signal: AbortSignal): Promise<unknown> {
  const forever = async (round: (i: number) => Promise<unknown>): Promise<void> => {
    for (let i = 0; !signal.aborted; i++)
      await round(i).catch(async () => {
        if (!signal.aborted) await sleep(200);
      });
  };
  const short = (user: number) => async (i: number) => {
    started += 1;
    const { EvalID } = await call<{ EvalID: string }>('PUT', '/v1/jobs', {
      Job: job(`short-${user}-${i}`, { seconds: '0.2' }),
    });
    await placed(EvalID);
    if (i % 3 === 0) await call('DELETE', `/v1/job/short-${user}-${i}`);
    await sleep(100);
  };
  const watch = (path: string) => {
    let index = 0;
    return async () => {
      const answer = await fetch(`${base}${path}?index=${index}&wait=10s`, {
        headers: { 'X-Nomad-Token': token },
        signal,
      });
      await answer.arrayBuffer();
      index = Number(answer.headers.get('x-nomad-index') ?? 0);
    };
  };
  return Promise.all([
    ...Array.from({ length: users }, (_, user) => forever(short(user))),
    forever(async () => {
      started += 1;
      await call('PUT', '/v1/job/template/dispatch', {});
      await sleep(300);
    }),
    forever(async (i) => {
      await call('PUT', '/v1/jobs', {
        Job: job('web', { type: 'service', seconds: '86413', version: String(i) }),
      });
      await sleep(5_000);
    }),
    ...watched.map((path) => forever(watch(path))),
    forever(async () => {
      const events = await fetch(`${base}/v1/event/stream`, { headers: { 'X-Nomad-Token': token }, signal });
      for await (const _ of events.body ?? []);
    }),
  ]);
}

async function week(minutes: number): Promise<boolean> {
  writeFileSync(configuration, config);
  let agent = await start();
  try {
    token = (await call<{ SecretID: string }>('PUT', '/v1/acl/bootstrap', {})).SecretID;
    await call('PUT', '/v1/jobs', {
      Job: job('template', { seconds: '0.2', more: { ParameterizedJob: {} } }),
    });
    console.log(
      '| after | jobs | memory | heap | buffers | series | directories | GET /v1/jobs | process start |\n|---|--:|--:|--:|--:|--:|--:|--:|--:|',
    );
    row('start', await sample(agent));
    const over = new AbortController();
    const working = work(over.signal);
    const sinceMs = performance.now();
    for (let at = sampleMs; at <= minutes * 60_000; at += sampleMs) {
      await sleep(Math.max(0, at - (performance.now() - sinceMs)));
      row(`${Math.round((performance.now() - sinceMs) / 1_000)} s`, await held(agent));
    }
    over.abort();
    await working;
    const gcMs = performance.now();
    await call('PUT', '/v1/system/gc');
    console.log(`system gc: ${Math.round(performance.now() - gcMs)} ms`);
    for (let restS = 0; restS < restingS; restS += sampleMs / 1_000) {
      row(`rest of ${restS} s`, await held(agent));
      await sleep(sampleMs);
    }
    const tired = await sample(agent);
    row('the week', tired);
    await agent.stop();
    agent = await start();
    await sleep(5_000);
    const fresh = await sample(agent);
    row('a new start', fresh);
    return holds(tired, fresh);
  } finally {
    await call('DELETE', '/v1/job/web?purge=true').catch(() => {});
    await sleep(2_000);
    await agent.stop();
    await endProcessesOf(directory);
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

function holds(tired: Sample, fresh: Sample): boolean {
  const wrong = [
    tired.memoryMb > fresh.memoryMb + allowed.memoryMb ? 'memory' : '',
    tired.series > fresh.series + allowed.series ? 'number of series' : '',
    tired.listMs > fresh.listMs * allowed.factor + 5 ? 'GET /v1/jobs' : '',
    tired.startMs > fresh.startMs * allowed.factor + 50 ? 'process start' : '',
  ].filter((each) => each !== '');
  if (wrong.length > 0)
    console.error(`after the week the agent is worse than a fresh one: ${wrong.join(', ')}`);
  return wrong.length === 0;
}

process.exitCode = (await week(Number(process.argv[2] ?? 5))) ? 0 : 1;
