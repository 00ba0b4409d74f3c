// SPDX-License-Identifier: MPL-2.0
// A queue of dispatched jobs: what the end of one job costs Serai with a short and a long queue, and how long Serai and
// Nomad take to work off a queue. Each agent runs in namespaces of its own, without a route to other hosts.
//   npm run bench -- dispatch-queue       needs root and Linux
//
// QUEUE_WAITING=50,5000 sets the lengths for the first measurement, and QUEUE_JOBS=2000 that for the second.

import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { nomadProgram } from '../conformance/nomad/nomad-program.ts';
import { type Figure, programVersion, recordFigure } from './figures.ts';
import { runIsolated } from './isolated.ts';
import { Contender, taskPids } from './peer/contender.ts';

const serai = join(import.meta.dirname, '../../../../serai');
const [short = 50, long = 5_000] = (process.env['QUEUE_WAITING'] ?? '50,5000').split(',').map(Number);
const queuedJobs = Number(process.env['QUEUE_JOBS'] ?? 2_000);
/** Jobs that fit on the node at once while the queue is worked off. */
const slots = 4;
/** Jobs whose end is measured. */
const endedJobs = 20;
/** Time for an agent to settle before it is measured, in milliseconds. */
const idleMs = 10_000;
/** Time limit for each agent. */
const timeoutSeconds = 3_600;

interface Node {
  readonly ID: string;
  readonly NodeResources: { readonly Memory: { readonly MemoryMB: number } };
}

const count = (value: number): string => value.toLocaleString('en');

/** Starts an agent whose node is ineligible, and queues dispatches of which `atOnce` fit. Returns what starts them. */
async function queue(
  agent: Contender,
  { jobs, atOnce, seconds }: { readonly jobs: number; readonly atOnce: number; readonly seconds: number },
): Promise<() => Promise<unknown>> {
  await agent.start();
  const [node = assert.fail('no node')] = await agent.ask<Node[]>('GET', '/v1/nodes?resources=true');
  const setEligibility = (Eligibility: string): Promise<unknown> =>
    agent.ask('POST', `/v1/node/${node.ID}/eligibility`, { NodeID: node.ID, Eligibility });
  await setEligibility('ineligible');
  const Resources = { CPU: 10, MemoryMB: Math.floor(node.NodeResources.Memory.MemoryMB / (atOnce + 0.5)) };
  const Config = { command: '/bin/sleep', args: [String(seconds)] };
  const once = {
    RestartPolicy: { Attempts: 0, Mode: 'fail' },
    ReschedulePolicy: { Attempts: 0, Unlimited: false },
  };
  const TaskGroups = [{ Name: 'g', ...once, Tasks: [{ Name: 't', Driver: 'raw_exec', Config, Resources }] }];
  await agent.ask('POST', '/v1/jobs', {
    Job: { ID: 'work', Type: 'batch', ParameterizedJob: {}, TaskGroups },
  });
  for (let job = 0; job < jobs; job++) await agent.ask('POST', '/v1/job/work/dispatch', {});
  await agent.until('all evaluations', async () => {
    return (await agent.ask<unknown[]>('GET', '/v1/evaluations?status=pending&per_page=1')).length === 0;
  });
  await sleep(idleMs);
  return () => setEligibility('eligible');
}

/** Returns the agent's CPU time in milliseconds from the end of a job's task to the start of the next. */
async function costOfEnd(agent: Contender, waiting: number): Promise<number> {
  const start = await queue(agent, { jobs: waiting + endedJobs + 1, atOnce: 1, seconds: 3_600 });
  await start();
  await agent.until('the first task', async () => taskPids().length === 1);
  await sleep(idleMs);
  const before = agent.cpuSeconds();
  for (let job = 0; job < endedJobs; job++) {
    const [ended = assert.fail('no task runs')] = taskPids();
    process.kill(ended, 'SIGTERM');
    await agent.until('the next task', async () => taskPids().some((pid) => pid !== ended));
    await sleep(500);
  }
  return ((agent.cpuSeconds() - before) * 1000) / endedJobs;
}

/** Returns the seconds until all queued jobs, whose tasks exit at once, are complete. */
async function workOff(agent: Contender): Promise<number> {
  const start = await queue(agent, { jobs: queuedJobs, atOnce: slots, seconds: 0 });
  const startMs = performance.now();
  await start();
  for (;;) {
    const { Children } = await agent.ask<{ Children: { Dead: number } }>('GET', '/v1/job/work/summary');
    if (Children.Dead >= queuedJobs) break;
    await sleep(200);
  }
  const seconds = (performance.now() - startMs) / 1000;
  const allocs = await agent.ask<{ ClientStatus: string }[]>('GET', '/v1/allocations?task_states=false');
  assert.deepEqual([...new Set(allocs.map(({ ClientStatus }) => ClientStatus))], ['complete']);
  return seconds;
}

/** Runs this file again for one agent. With `waiting`, it measures the end of a job. */
function measureIsolated(program: string, waiting?: number): number {
  console.log(`measuring ${program} with ${waiting ?? queuedJobs} queued jobs`);
  using directory = mkdtempDisposableSync('/tmp/serai-queue-');
  const file = join(directory.path, 'result');
  const env = {
    SERAI_BENCH_PROGRAM: program,
    SERAI_BENCH_WAITING: `${waiting ?? ''}`,
    SERAI_BENCH_RESULT: file,
  };
  assert.ok(runIsolated(import.meta.filename, { timeoutSeconds, env }), `measuring ${program} failed`);
  return Number(readFileSync(file, 'utf8'));
}

function report(figure: Figure): void {
  const { what, value, unit, peer, peerName } = figure;
  console.log(`${what}: ${value.toFixed(1)} ${unit}, beside ${peer?.toFixed(1)} (${peerName})`);
  recordFigure(figure);
}

const {
  SERAI_BENCH_PROGRAM: program,
  SERAI_BENCH_RESULT: result,
  SERAI_BENCH_WAITING: waiting,
} = process.env;
if (program && result) {
  const agent = new Contender(program);
  writeFileSync(result, String(await (waiting ? costOfEnd(agent, Number(waiting)) : workOff(agent))));
  await agent.kill();
} else {
  report({
    topic: 'end',
    what: `The agent's CPU time for a dispatched job's end, with ${count(long)} waiting`,
    unit: 'ms',
    peer: measureIsolated(serai, short),
    value: measureIsolated(serai, long),
    peerName: `With ${count(short)} waiting`,
    ratioAtMost: 2,
  });
  const nomad = nomadProgram();
  report({
    what: `Working off ${count(queuedJobs)} queued dispatches, ${slots} at a time`,
    unit: 's',
    value: measureIsolated(serai),
    peer: measureIsolated(nomad),
    peerName: `Nomad ${programVersion(nomad, 'version')}`,
    ratioAtMost: 0.5,
  });
}
