// SPDX-License-Identifier: MPL-2.0
// Applies random machine failures, packet loss, agent and task kills, drains, updates and stops, several at a time.
// After each round, all faults are repaired. The cluster state must then match the running processes, and every job
// must have its desired count. A job that has not served for a minute must be in `attention` at any time.

import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../../stage/program.ts';
import { Cluster } from '../../stage/cluster.ts';
import type { Host } from '../../stage/host.ts';
import { jobText } from '../../stage/job-text.ts';
import { Truth } from '../../stage/truth.ts';
import type { Stage, StageSetup, Track } from '../track.ts';
import { type Action, actionShapes, clientNames, generateRound, jobNames, parseAction } from './actions.ts';
import { ServingWatch } from './serving.ts';

/** Timeout for a repaired cluster to converge, in milliseconds. */
const repairMs = 90_000;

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

interface JobState {
  count: number;
  version: number;
  running: boolean;
}

class JobsStage implements Stage {
  readonly #cluster: Cluster;
  readonly #truth: Truth;
  readonly #setup: StageSetup;
  readonly #jobs = new Map<Kind, JobState>();
  readonly #heal: (() => void)[] = [];

  constructor(cluster: Cluster, setup: StageSetup) {
    this.#cluster = cluster;
    this.#truth = new Truth(cluster);
    this.#setup = setup;
  }

  async begin(): Promise<void> {
    for (const kind of jobNames) {
      this.#jobs.set(kind, { count: 4, version: 1, running: true });
      await this.#register(kind);
    }
    await this.#truth.settled(this.#counts(), repairMs);
  }

  /** Powers all clients off until every job is in `attention`. Random faults rarely leave a job down that long. */
  async #outage(): Promise<void> {
    const serving = new ServingWatch(this.#cluster);
    await Promise.all(this.#cluster.clients.map((client) => client.powerOff()));
    await eventually('all jobs are in attention', repairMs, async () =>
      (await serving.unlisted()).length === 0 ? true : undefined,
    );
  }

  async take(round: string): Promise<void> {
    for (const action of round.split(',').map(parseAction)) {
      try {
        await this.#act(action);
        this.#setup.record(actionShapes[action.kind].what);
      } catch (error) {
        if (action.kind === 'outage') throw error;
        // An action fails if it needs the server or a machine that is currently down.
        this.#setup.say(`  ${action.kind} ${action.target}: ${String(error).split('\n')[0]}`);
        this.#setup.count('actions that were not possible', 1);
      }
      await sleep(action.pauseMs);
    }
    const sinceMs = performance.now();
    await this.#repair();
    await this.#truth.settled(this.#counts(), repairMs);
    this.#setup.record('state and processes agree after a round', performance.now() - sinceMs);
  }

  async logs(): Promise<Record<string, string>> {
    return Object.fromEntries(this.#cluster.hosts.map(({ name, output }) => [name, output]));
  }

  async #act({ kind, target, amount }: Action): Promise<void> {
    const { server, clients, api } = this.#cluster;
    const host = clients.find(({ name }) => name === target) ?? server;
    const change = (to: (job: JobState) => JobState): Promise<void> => this.#change(target as Kind, to);
    const actions: Record<Action['kind'], () => unknown> = {
      outage: () => this.#outage(),
      cut: () => host.cut(),
      blip: () => this.#shortCut(host, amount),
      off: () => host.powerOff(),
      kill: () => this.#killAgent(host),
      restart: () => this.#restart(host, amount),
      server: () => this.#restart(server, amount),
      deaf: () => this.#lose(server, host),
      mute: () => this.#lose(host, server),
      task: () => this.#killTask(amount),
      update: () => change((job) => ({ ...job, version: job.version + 1 })),
      scale: () => change((job) => ({ ...job, count: amount })),
      toggle: () => change((job) => ({ ...job, running: !job.running })),
      drain: () => this.#drain(host, amount),
      gc: () => api.put('/v1/system/gc'),
    };
    await actions[kind]();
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
    for (const kind of jobNames) await this.#register(kind);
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

  async #shortCut(client: Host, ms: number): Promise<void> {
    client.cut();
    await sleep(ms);
    client.heal();
  }

  async #killAgent(host: Host): Promise<void> {
    if (host.agentRuns) await host.killAgent();
  }
  async #restart(host: Host, afterMs: number): Promise<void> {
    await this.#killAgent(host);
    await sleep(afterMs);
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

  #killTask(position: number): void {
    const tasks = this.#truth.processes();
    const task = tasks[position % tasks.length];
    if (!task) throw new Error('no task runs');
    process.kill(task.pid, 'SIGKILL');
  }

  async #drain(client: Host, seconds: number): Promise<void> {
    const { ID } = await this.#cluster.node(client);
    const Deadline = seconds * 1e9;
    await this.#cluster.api.put(`/v1/node/${ID}/drain`, { DrainSpec: { Deadline } });
  }
}

export const jobsTrack: Track = {
  name: 'jobs',
  summary: 'random faults and job changes on four clients, after which state and processes must agree',
  size: { unit: 'rounds', usual: 20 },
  kinds: Object.fromEntries(Object.entries(actionShapes).map(([kind, { what }]) => [kind, what])),
  kindOf: (part) => parseAction(part).kind,
  generate: (random, size) => ['outage', ...Array.from({ length: size }, () => generateRound(random))],
  async open(setup) {
    const cluster = await Cluster.start(clientNames.length);
    const over = new AbortController();
    const watching = new ServingWatch(cluster).run(over.signal, (text) =>
      setup.find({ promise: 'attention', text }),
    );
    setup.after(async () => {
      over.abort();
      await watching;
    });
    setup.after(() => cluster.close());
    const stage = new JobsStage(cluster, setup);
    try {
      await stage.begin();
    } catch (error) {
      for (const { name, output } of cluster.hosts) setup.log(`${name}:\n${output}`);
      throw error;
    }
    return stage;
  },
};
