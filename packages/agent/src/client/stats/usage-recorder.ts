// SPDX-License-Identifier: MPL-2.0
// Samples the usage of the host and of every allocation, records the ingress's requests, and keeps both histories across
// restarts of the agent.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type Allocation,
  ClientUsage_Read,
  type HostStats,
  make,
  type ReplyOf,
  type RequestOf,
  type TaskResourceUsage,
  usageRanges,
} from '@serai/api';
import { AppError, type Clock, type Logger, TaskSet, writeFileAtomic } from '#base';
import type { IngressTraffic } from '#ingress';
import { allocMemoryLimitMb } from '#model';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import { allocUsage } from './alloc-stats.ts';
import { TrafficLog } from './traffic-log.ts';
import { UsageLog, type UsageSubject } from './usage-log.ts';

const sampleIntervalMs = usageRanges.hour.stepSeconds * 1000;
/** Time between saves of the usage history, in milliseconds. A crash of the agent loses at most this much of it. */
const saveIntervalMs = 900_000;
/** Maximum number of allocations whose usage is sampled at the same time for the history. */
const maxUsageSamplesAtOnce = 4;

const usageFile = 'usage-history.jsonl';
const trafficFile = 'traffic-history.jsonl';

/** The parts of a client from which its usage history is sampled. */
export interface UsageRecorderDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly runners: () => readonly AllocRunner[];
  readonly hostStats: () => Promise<Pick<HostStats, 'Memory' | 'CPUTicksConsumed'>>;
  /** Receives each sample of a task, since the next one no longer covers the CPU time before it. */
  readonly onTaskSample: (runner: AllocRunner, task: string, usage: TaskResourceUsage) => void;
  /** Called before each periodic round of samples. */
  readonly onRound: () => void;
  /** The node's CPU capacity in MHz. */
  readonly totalMhz: () => number;
}

/** Records a client's usage history and serves it to the servers. */
export class UsageRecorder {
  readonly #directory: string | undefined;
  readonly #deps: UsageRecorderDependencies;
  readonly #work: TaskSet;
  readonly #history = new UsageLog();
  readonly #traffic = new TrafficLog();
  /** Allocations that are being sampled. */
  readonly #sampling = new Map<string, Promise<void>>();
  /** Task restarts that the host's next sample records. */
  #restarts = 0;

  /** Without `directory`, the history is kept in memory only. */
  constructor(directory: string | undefined, dependencies: UsageRecorderDependencies) {
    this.#directory = directory;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    await this.#load(usageFile, this.#history);
    await this.#load(trafficFile, this.#traffic);
    const { clock } = this.#deps;
    this.#work.run('usage history', async (signal) => {
      let savedMs = clock.monotonicMs();
      while (!signal.aborted) {
        // Start just after each interval begins, so that every interval gets one sample.
        await clock.sleep(sampleIntervalMs - (clock.nowMs() % sampleIntervalMs) + 100, signal);
        this.#deps.onRound();
        await this.#round(signal);
        if (clock.monotonicMs() - savedMs < saveIntervalMs) continue;
        savedMs = clock.monotonicMs();
        await this.#save();
      }
    });
  }

  async stop(): Promise<void> {
    await this.#work.stop();
    await this.#save();
  }

  /** Records the requests that an ingress process has just reported. */
  recordTraffic(traffic: readonly IngressTraffic[]): void {
    this.#traffic.add(traffic, this.#nowSeconds);
  }

  /** Serves `ClientUsage.Read`. Whatever has no sample yet is sampled first, so that a chart never opens empty. */
  async read(args: RequestOf<typeof ClientUsage_Read>): Promise<ReplyOf<typeof ClientUsage_Read>> {
    const { Subject: subject } = args;
    const range = args.Range === 'day' ? 'day' : 'hour';
    const history = this.#history;
    const isHost = subject === 'node' || subject === 'host';
    const ids = isHost ? [''] : (args.AllocIDs ?? []);
    // An extra sample of a new allocation would be added to that of the one it has just replaced.
    const hasHistory = subject === 'job' && history.hasJob(args);
    const unsampled = new Set(hasHistory ? [] : ids.filter((id) => history.restartsOf(id) === undefined));
    if (unsampled.has('')) await this.#sampleHost(this.#nowSeconds);
    const runners = this.#deps.runners().filter(({ id }) => unsampled.has(id));
    await this.#sampleAll(runners, this.#nowSeconds, this.#work.signal);
    const now = this.#nowSeconds;
    if (subject === 'job')
      return make(ClientUsage_Read.reply, {
        ...history.ofJob(args, range, now),
        ...(args.Groups && {
          Memory: history.memoryOfGroups(args, range, now),
          Traffic: this.#traffic.ofJob(args, range, now),
        }),
      });
    if (subject === 'allocation' || subject === 'node')
      return make(ClientUsage_Read.reply, { Points: ids.flatMap((id) => history.history(id, range, now)) });
    const Rows = ids.flatMap((id) => history.latest(id, now) ?? []);
    const Ended = isHost ? [] : history.endedRestarts(new Set(Rows.map(({ ID }) => ID)), now);
    return make(ClientUsage_Read.reply, { Rows, ...(Ended.length > 0 && { Ended }) });
  }

  get #nowSeconds(): number {
    return Math.floor(this.#deps.clock.nowMs() / 1000);
  }

  async #round(signal: AbortSignal): Promise<void> {
    const now = this.#nowSeconds;
    const runners = this.#deps.runners();
    await this.#sampleAll(runners, now, signal);
    await this.#sampleHost(now);
    this.#history.prune(now, new Set(runners.filter(({ isOver }) => !isOver).map(({ id }) => id)));
    this.#traffic.prune(now);
  }

  async #sampleAll(runners: readonly AllocRunner[], now: number, signal: AbortSignal): Promise<void> {
    const queue = runners.values();
    const worker = async (): Promise<void> => {
      for (const runner of queue) {
        if (signal.aborted) return;
        const { id } = runner;
        const running =
          this.#sampling.get(id) ?? this.#sample(runner, now).finally(() => this.#sampling.delete(id));
        this.#sampling.set(id, running);
        await running;
      }
    };
    await Promise.all(Array.from({ length: maxUsageSamplesAtOnce }, worker));
  }

  async #sample(runner: AllocRunner, now: number): Promise<void> {
    const all = [...runner.tasks.values()];
    const restarts = all.reduce((sum, { state }) => sum + state.Restarts, 0);
    const recorded = this.#history.restartsOf(runner.id);
    // Between two runs of a crashing task nothing is running, but its restarts count.
    if (!all.some(({ isRunning }) => isRunning) && restarts === (recorded ?? 0)) return;
    if (recorded === undefined && runner.isOver && !endedWithin(runner, now * 1000 - 2 * sampleIntervalMs))
      return;
    try {
      const { Tasks } = await allocUsage(runner, '');
      for (const [name, usage] of Object.entries(Tasks ?? {})) this.#deps.onTaskSample(runner, name, usage);
      const tasks = new Map(
        Object.entries(Tasks ?? {}).map(([name, { ResourceUsage: used }]) => [
          name,
          {
            cpu: used?.CpuStats?.TotalTicks ?? 0,
            memory: used?.MemoryStats?.Usage || used?.MemoryStats?.RSS || 0,
          },
        ]),
      );
      const total = (field: 'cpu' | 'memory'): number =>
        [...tasks.values()].reduce((sum, task) => sum + task[field], 0);
      const measured = { cpu: total('cpu'), memory: total('memory'), restarts, tasks };
      this.#restarts += this.#history.add(subjectOf(runner.alloc, [...runner.tasks.keys()]), now, measured);
    } catch (error) {
      this.#deps.log.debug('sampling usage failed', { alloc_id: runner.id, error });
    }
  }

  async #sampleHost(now: number): Promise<void> {
    try {
      const { Memory: memory, CPUTicksConsumed: cpu } = await this.#deps.hostStats();
      const capacity = { ReservedCPU: this.#deps.totalMhz(), ReservedMemoryBytes: memory?.Total ?? 0 };
      const host = {
        ID: '',
        Namespace: '',
        JobID: '',
        JobCreateIndex: 0,
        Group: '',
        Name: '',
        TaskNames: [],
        MemoryLimitBytes: 0,
        ...capacity,
      };
      const restarts = (this.#history.restartsOf('') ?? 0) + this.#restarts;
      this.#restarts = 0;
      this.#history.add(host, now, { cpu, memory: memory?.Used ?? 0, restarts });
    } catch (error) {
      this.#deps.log.debug('sampling host usage failed', { error });
    }
  }

  async #load(name: string, history: UsageLog | TrafficLog): Promise<void> {
    if (this.#directory === undefined) return;
    try {
      for (const line of (await readFile(join(this.#directory, name), 'utf8')).split('\n'))
        if (line !== '') history.restore(line);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
      this.#deps.log.warn('part of the saved usage history is lost', { error: AppError.from(error).message });
    }
  }

  /** A node that has recorded nothing needs no file. */
  async #save(): Promise<void> {
    if (this.#history.restartsOf('') !== undefined) await this.#write(usageFile, this.#history.encode());
    if (!this.#traffic.isEmpty) await this.#write(trafficFile, this.#traffic.encode());
  }

  async #write(name: string, lines: Iterable<string>): Promise<void> {
    if (this.#directory === undefined) return;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for (const line of lines) yield Buffer.from(line);
    }
    await writeFileAtomic(join(this.#directory, name), chunks()).catch((error: unknown) =>
      this.#deps.log.warn('saving the usage history failed', { error }),
    );
  }
}

/** Whether a task of the allocation finished after this time. Older allocations may have had their history dropped. */
function endedWithin({ taskStates }: AllocRunner, sinceMs: number): boolean {
  return Object.values(taskStates).some(({ FinishedAt }) => Date.parse(FinishedAt) >= sinceMs);
}

function subjectOf(alloc: Allocation, TaskNames: readonly string[]): UsageSubject {
  const tasks = Object.values(alloc.AllocatedResources?.Tasks ?? {});
  return {
    ID: alloc.ID,
    Namespace: alloc.Namespace,
    JobID: alloc.JobID,
    JobCreateIndex: alloc.Job?.CreateIndex ?? 0,
    Group: alloc.TaskGroup,
    Name: alloc.Name,
    TaskNames,
    ReservedCPU: tasks.reduce((sum, { Cpu }) => sum + Cpu.CpuShares, 0),
    ReservedMemoryBytes: tasks.reduce((sum, { Memory }) => sum + Memory.MemoryMB, 0) * 2 ** 20,
    MemoryLimitBytes: allocMemoryLimitMb(alloc) * 2 ** 20,
  };
}
