// SPDX-License-Identifier: MPL-2.0
// Measures the overhead of running a task: the time to start it, the time from start until its exit is known, the
// memory in its supervisor and in the agent, its output throughput, and how long a start occupies the agent's main
// thread when the agent uses a lot of memory. Prints one JSON line per figure.

import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nullLogger, systemClock } from '#base';
import { type SupervisedTask, Supervisor } from '#supervisor';

/** Number of tasks started in sequence to measure latency, including the warm-up tasks. */
const starts = 60;
const warmUps = 10;
/** Number of tasks that run concurrently to measure memory. */
const sleepers = 50;
const floodBytes = 200_000_000;
/** The agent memory sizes at which its main thread is measured. */
const agentMegabytes = [0, 200, 1000];
/** The design budget, in KiB per task. */
const memoryBudgetKb = 3 * 1024;

const base = mkdtempSync(join(tmpdir(), 'serai-bench-'));
mkdirSync(join(base, 'alloc', 'logs'), { recursive: true });
const supervisor = new Supervisor({ cacheDir: base }, { clock: systemClock, log: nullLogger });
let count = 0;

function launch(command: string, ...args: string[]): Promise<SupervisedTask> {
  const id = count++;
  return supervisor.launch({
    stateDir: join(base, `state-${id}`),
    label: `bench-${id}`,
    command,
    args: [command, ...args],
    env: { NOMAD_TASK_NAME: 'bench' },
    workDir: '/',
    logs: { root: base, path: 'alloc/logs', name: `task-${id}`, maxFiles: 2, maxFileBytes: 10_000_000 },
    cgroup: `bench-${process.pid}-${id}`,
  });
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;
}

function print(figures: Readonly<Record<string, unknown>>): void {
  console.log(JSON.stringify(figures));
}

async function latency(): Promise<void> {
  const started: number[] = [];
  const ended: number[] = [];
  for (let i = 0; i < starts; i++) {
    const t0 = systemClock.monotonicMs();
    const task = await launch('/bin/true');
    const t1 = systemClock.monotonicMs();
    await task.wait();
    if (i < warmUps) continue;
    started.push(t1 - t0);
    ended.push(systemClock.monotonicMs() - t0);
  }
  print({ name: 'start a task', medianMs: Number(median(started).toFixed(2)), runs: started.length });
  print({
    name: 'run /bin/true and know its exit',
    medianMs: Number(median(ended).toFixed(2)),
    runs: ended.length,
  });
}

/** Returns the proportional set size and resident set size of a process, in KiB. */
function memoryOf(pid: number): { pssKb: number; rssKb: number } {
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
  const read = (key: string): number => Number(new RegExp(`^${key}:\\s+(\\d+) kB`, 'm').exec(text)?.[1] ?? 0);
  return { pssKb: read('Pss'), rssKb: read('Rss') };
}

async function memory(): Promise<boolean> {
  globalThis.gc?.();
  const before = memoryOf(process.pid).pssKb;
  const tasks = await Promise.all(Array.from({ length: sleepers }, () => launch('/bin/sleep', '1000')));
  try {
    globalThis.gc?.();
    const agentKb = Math.max(0, (memoryOf(process.pid).pssKb - before) / sleepers);
    const each = tasks.map((task) => memoryOf(task.identity.record.supervisorPid));
    const pssKb = median(each.map((one) => one.pssKb));
    const rssKb = median(each.map((one) => one.rssKb));
    const withinBudget = rssKb + agentKb < memoryBudgetKb;
    print({
      name: 'memory per task',
      supervisorRssKb: rssKb,
      supervisorPssKb: pssKb,
      agentKb: Math.round(agentKb),
      withinBudget,
    });
    return withinBudget;
  } finally {
    await Promise.all(tasks.map((task) => task.kill()));
    await Promise.all(tasks.map((task) => task.wait()));
  }
}

/** Measures the main thread's CPU time per task start, during which the agent can do nothing else. */
async function mainThread(): Promise<void> {
  const held: Buffer[] = [];
  for (const megabytes of agentMegabytes) {
    while (held.length < megabytes) held.push(Buffer.alloc(2 ** 20, 1));
    const before = process.threadCpuUsage();
    for (let i = 0; i < starts; i++) await (await launch('/bin/true')).wait();
    const { user, system } = process.threadCpuUsage(before);
    const meanMs = (user + system) / 1000 / starts;
    const rssMb = Math.round(memoryOf(process.pid).rssKb / 1024);
    print({ name: 'main thread per task', rssMb, meanMs: Number(meanMs.toFixed(2)), runs: starts });
  }
}

async function output(): Promise<void> {
  const t0 = systemClock.monotonicMs();
  const task = await launch('/usr/bin/head', '-c', String(floodBytes), '/dev/zero');
  await task.wait();
  const seconds = (systemClock.monotonicMs() - t0) / 1000;
  print({ name: 'output to rotated files', megabytesPerSecond: Math.round(floodBytes / 1e6 / seconds) });
}

try {
  await supervisor.prepare();
  await latency();
  if (!(await memory())) process.exitCode = 1;
  await output();
  await mainThread();
} finally {
  rmSync(base, { recursive: true, force: true, maxRetries: 10 });
}
