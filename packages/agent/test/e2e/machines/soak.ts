// SPDX-License-Identifier: MPL-2.0
// `npm run scenario soak [-- --minutes 5] [--seed 7] [--clients 4] [--only faults|week]`: applies random machine failures,
// packet loss, agent and task kills, drains, updates and stops, several at a time. After each round, all faults are
// repaired. The cluster state must then match the running processes, and every job must have its desired count. A
// job that has not served for a minute must be in `attention` at any time. A failure prints the seed and the actions
// taken. Afterwards, a busy week is simulated on one agent (`soak/busy-week.ts`), which takes the same time again.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { type Random, seededRandom } from '#base';
import { eventually } from '../stage/program.ts';
import { ServingWatch } from './soak/serving.ts';
import { Cluster } from './stage/cluster.ts';
import type { Host } from './stage/host.ts';
import { jobText } from './stage/job-text.ts';
import { Machine, whyNoMachines } from './stage/machine.ts';
import { Truth } from './stage/truth.ts';

/** Timeout for a repaired cluster to converge, in milliseconds. */
const repairMs = 90_000;
const actionsPerRound = 6;
/** Longest pause between two actions, in milliseconds. */
const maxPauseMs = 3_000;

const updateOf = (lines: string): string =>
  `update {\n max_parallel = 3\n min_healthy_time = "200ms"\n healthy_deadline = "20s"\n progress_deadline = "40s"\n ${lines}\n }`;

/** Group and job blocks of the jobs that run throughout the test. */
const kinds = {
  plain: { update: updateOf('') },
  canary: { update: updateOf('canary = 1\n auto_promote = true') },
  patient: {
    update: updateOf(''),
    group: 'disconnect {\n lost_after = "1h"\n reconcile = "keep_original"\n }',
  },
  fresh: {
    update: updateOf(''),
    group: 'disconnect {\n lost_after = "5s"\n reconcile = "keep_replacement"\n }',
  },
  batch: { type: 'batch' },
  agents: { type: 'system' },
} as const;
type Kind = keyof typeof kinds;
const kindNames = Object.keys(kinds) as Kind[];

interface JobState {
  count: number;
  version: number;
  running: boolean;
}

class Soak {
  readonly #cluster: Cluster;
  readonly #truth: Truth;
  readonly #random: Random;
  readonly #jobs = new Map<Kind, JobState>();
  readonly #heal: (() => void)[] = [];
  #done: string[] = [];

  constructor(cluster: Cluster, random: Random) {
    this.#cluster = cluster;
    this.#truth = new Truth(cluster);
    this.#random = random;
  }

  get done(): readonly string[] {
    return this.#done;
  }

  async begin(): Promise<void> {
    for (const kind of kindNames) {
      this.#jobs.set(kind, { count: 4, version: 1, running: true });
      await this.#register(kind);
    }
    await this.#truth.settled(this.#counts(), repairMs);
  }

  /** Powers all clients off until every job is in `attention`. Random faults rarely leave a job down that long. */
  async outage(serving: ServingWatch): Promise<void> {
    this.#done = ['power off all clients'];
    await Promise.all(this.#cluster.clients.map((client) => client.powerOff()));
    await eventually('all jobs are in attention', repairMs, async () =>
      (await serving.unlisted()).length === 0 ? true : undefined,
    );
    await this.#repair();
    await this.#truth.settled(this.#counts(), repairMs);
  }

  async round(): Promise<void> {
    this.#done = [];
    for (let i = 0; i < actionsPerRound; i++) {
      await this.#act();
      await sleep(this.#random.float() * maxPauseMs);
    }
    await this.#repair();
    await this.#truth.settled(this.#counts(), repairMs);
  }

  async #act(): Promise<void> {
    const client = this.#pick(this.#cluster.clients);
    const kind = this.#pick(kindNames);
    const actions: readonly [string, () => Promise<void> | void][] = [
      [`cut ${client.name}`, () => client.cut()],
      [`cut ${client.name} for a moment`, () => this.#shortCut(client)],
      [`power off ${client.name}`, () => client.powerOff()],
      [`kill agent of ${client.name}`, () => this.#killAgent(client)],
      [`restart agent of ${client.name}`, () => this.#restart(client)],
      ['restart server', () => this.#restart(this.#cluster.server)],
      [`lose answers to ${client.name}`, () => this.#lose(this.#cluster.server, client)],
      [`lose questions of ${client.name}`, () => this.#lose(client, this.#cluster.server)],
      ['kill a task', () => this.#killTask()],
      [`update ${kind}`, () => this.#change(kind, (job) => ({ ...job, version: job.version + 1 }))],
      [`scale ${kind}`, () => this.#change(kind, (job) => ({ ...job, count: 1 + this.#random.int(6) }))],
      [`stop or start ${kind}`, () => this.#change(kind, (job) => ({ ...job, running: !job.running }))],
      [`drain ${client.name}`, () => this.#drain(client)],
      ['collect garbage', () => this.#cluster.api.put<void>('/v1/system/gc')],
    ];
    const [name, run] = this.#pick(actions);
    try {
      await run();
      this.#done.push(name);
    } catch (error) {
      // An action fails if it needs the server or a machine that is currently down.
      this.#done.push(`${name}: ${error instanceof Error ? error.message.split('\n')[0] : String(error)}`);
    }
  }

  /** Starts and reconnects all hosts, and cancels all drains. */
  async #repair(): Promise<void> {
    for (const heal of this.#heal.splice(0)) heal();
    for (const host of this.#cluster.hosts) {
      if (host.isOn) host.heal();
      if (!host.agentRuns) await host.start();
    }
    await this.#cluster.untilReady();
    for (const { ID } of await this.#cluster.nodes())
      await this.#cluster.api.put(`/v1/node/${ID}/drain`, { DrainSpec: null, MarkEligible: true });
    // Resubmit the jobs, because requests may have failed while the server was down.
    for (const kind of kindNames) await this.#register(kind);
  }

  async #register(kind: Kind): Promise<void> {
    const job = this.#jobs.get(kind);
    if (!job) return;
    if (!job.running) {
      await this.#cluster.api.delete(`/v1/job/${kind}`).catch((error: unknown) => {
        if (!String(error).includes('not found')) throw error;
      });
      return;
    }
    const text = jobText(kind, { ...kinds[kind], count: job.count, version: String(job.version) });
    await this.#cluster.run(kind, text);
  }

  #counts(): Record<string, number> {
    const nodes = this.#cluster.clients.length;
    return Object.fromEntries(
      [...this.#jobs].map(([kind, { running, count }]) => [
        kind,
        running ? (kind === 'agents' ? nodes : count) : 0,
      ]),
    );
  }

  async #change(kind: Kind, change: (job: JobState) => JobState): Promise<void> {
    const job = this.#jobs.get(kind);
    if (job) this.#jobs.set(kind, change(job));
    await this.#register(kind);
  }

  async #shortCut(client: Host): Promise<void> {
    client.cut();
    await sleep(200 + this.#random.int(1_500));
    client.heal();
  }

  async #killAgent(host: Host): Promise<void> {
    if (host.agentRuns) await host.killAgent();
  }
  async #restart(host: Host): Promise<void> {
    await this.#killAgent(host);
    await sleep(this.#random.int(1_000));
    await host.start();
  }

  #lose(from: Host, to: Host): void {
    const heal = from.loseTowards(to);
    // The machine may have been rebooted by then.
    this.#heal.push(() => {
      try {
        heal();
      } catch {}
    });
  }

  #killTask(): void {
    const task = this.#pick(this.#truth.processes());
    process.kill(task.pid, 'SIGKILL');
  }

  async #drain(client: Host): Promise<void> {
    const { ID } = await this.#cluster.node(client);
    const Deadline = this.#random.int(4) * 1e9;
    await this.#cluster.api.put(`/v1/node/${ID}/drain`, { DrainSpec: { Deadline } });
  }

  #pick<T>(from: readonly T[]): T {
    const found = from[this.#random.int(from.length)];
    if (found === undefined) throw new Error('nothing to choose from');
    return found;
  }
}

/** Runs the busy week in its own machine's isolated network. Returns 0 on success and 1 on failure. */
async function busyWeek(minutes: number): Promise<number> {
  const machine = await Machine.boot('week');
  try {
    const [command = '', ...words] = machine.enter('network');
    const script = fileURLToPath(new URL('soak/busy-week.ts', import.meta.url));
    const child = spawn(command, [...words, process.execPath, script, String(minutes)], { stdio: 'inherit' });
    const [code] = await once(child, 'exit');
    return code === 0 ? 0 : 1;
  } finally {
    await machine.off();
  }
}

async function main(): Promise<number> {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({ options: { minutes: text, seed: text, clients: text, only: text } });
  const minutes = Number(values.minutes ?? 5);
  if (!(minutes > 0) || ![undefined, 'faults', 'week'].includes(values.only)) {
    console.error('soak: --minutes takes a positive number, and --only takes faults or week');
    return 1;
  }
  const missing = whyNoMachines();
  if (missing !== undefined) {
    console.error(`soak: ${missing}`);
    return 1;
  }
  const seed = Number(values.seed ?? Date.now() % 1_000_000);
  const faults =
    values.only === 'week' ? 0 : await randomFaults({ seed, minutes, clients: Number(values.clients ?? 4) });
  const week = values.only === 'faults' ? 0 : await busyWeek(minutes);
  return Math.max(faults, week);
}

async function randomFaults(of: { seed: number; minutes: number; clients: number }): Promise<number> {
  const { seed, minutes, clients } = of;
  const untilMs = performance.now() + minutes * 60_000;
  console.log(`soak: seed ${seed}`);
  const cluster = await Cluster.start(clients);
  const soak = new Soak(cluster, seededRandom(seed));
  const serving = new ServingWatch(cluster);
  const over = new AbortController();
  const watching = serving.run(over.signal);
  let rounds = 0;
  try {
    await Promise.race([soak.begin().then(() => soak.outage(serving)), watching]);
    for (; performance.now() < untilMs; rounds++) {
      const startMs = performance.now();
      await Promise.race([soak.round(), watching]);
      console.log(
        `round ${rounds + 1}: ${Math.round(performance.now() - startMs)} ms; ${soak.done.join(', ')}`,
      );
    }
    console.log(`soak: ${rounds} rounds, index ${cluster.api.index}: tables and processes agreed after each`);
    return 0;
  } catch (error) {
    console.error(`soak: seed ${seed} failed in round ${rounds + 1}, after: ${soak.done.join(', ')}`);
    console.error(error);
    for (const host of cluster.hosts)
      console.error(`\n${host.name}:\n${host.output.split('\n').slice(-60).join('\n')}`);
    return 1;
  } finally {
    over.abort();
    await cluster.close();
  }
}

process.exitCode = await main();
