// SPDX-License-Identifier: MPL-2.0
// A machine with a client agent. The components that communicate with the servers are real (registration and
// heartbeats, alloc watcher, alloc sync), and tasks are simulated. Tasks outlive the agent, but not the machine.

import type { Allocation, Node } from '@serai/api';
import { type Logger, nullMetrics, type Random, seededRandom, TaskSet, unlessAborted } from '#base';
import { AllocSync, AllocWatcher, Registration } from '#client';
import { allocIndex, isClientTerminal } from '#model';
import type { RpcCaller } from '#rpc';
import { mockNode, mockNodeResources, ProcessClock, type SimNetwork, type SimTime } from '#testing';
import { exitWatcher } from '../../src/client/allocs/predecessors.ts';
import { isBatchLike, metaKeys } from './jobs.ts';
import { LocalAlloc, type SavedAlloc } from './local-alloc.ts';
import { short, type Trace } from './trace.ts';

export interface MachineDependencies {
  readonly time: SimTime;
  readonly network: SimNetwork;
  readonly trace: Trace;
  readonly log: Logger;
  /** Returns false once faults have stopped. After that, tasks of good jobs don't fail. */
  readonly tasksMayFail: () => boolean;
  readonly onStart: (alloc: Allocation) => void;
}

/** What a container of a Compose project was started with, and how it behaves. */
export interface Container {
  readonly image: string;
  readonly secret: string;
  /** The directory of its volume. */
  readonly rows: number[] | undefined;
  isHealthy: boolean;
  /** How it exits soon after its start, if it does. */
  readonly exit: Process['exit'];
}

/** The part of a machine that runs containers. */
export interface ContainerRuntime {
  /** Sets up an empty machine. */
  install(): void;
  prepare(agent: Agent, alloc: Allocation, signal: AbortSignal): Promise<Container>;
  onStart(process: Process): void;
  /** Ends the work that the servers have asked for. */
  stop(): Promise<void>;
}

/** A process on the machine. */
export interface Process {
  readonly allocId: string;
  readonly jobId: string;
  readonly namespace: string;
  readonly group: string;
  readonly index: number;
  readonly machine: Machine;
  readonly container: Container | undefined;
  readonly startedMs: number;
  /** undefined while it runs */
  exit: 'complete' | 'failed' | undefined;
}

export class Machine {
  readonly name: string;
  /** Processes that are running, or have exited and not been cleaned up, by allocation ID. */
  readonly processes = new Map<string, Process>();
  /** The allocations that the agent has saved to disk. */
  readonly saved = new Map<string, SavedAlloc>();
  node: Node;
  agent: Agent | undefined;
  runtime: ContainerRuntime | undefined;
  offsetMs = 0;
  readonly #deps: MachineDependencies;
  readonly #seed: string;
  #lives = 0;
  #images = 0;

  constructor(index: number, seed: number, dependencies: MachineDependencies) {
    this.name = `node-${index}`;
    this.#seed = `${seed}/${this.name}`;
    this.#deps = dependencies;
    this.node = this.#newNode();
  }

  get deps(): MachineDependencies {
    return this.#deps;
  }
  get isUp(): boolean {
    return this.agent !== undefined;
  }
  get running(): Process[] {
    return [...this.processes.values()].filter((process) => process.exit === undefined);
  }

  boot(): void {
    if (this.agent) return;
    this.#lives += 1;
    this.agent = new Agent(this, seededRandom(`${this.#seed}/life/${this.#lives}`));
    this.agent.start();
  }

  /** Simulates kill -9 of the agent. Tasks keep running. */
  crashAgent(): void {
    this.agent?.die();
    this.agent = undefined;
    this.#deps.network.hangUp(this.name);
  }

  /** Simulates a power loss. Tasks die, and the agent's stored state survives. */
  powerLoss(): void {
    this.crashAgent();
    this.processes.clear();
  }

  /** Replaces the machine with an empty one, which is a different node. */
  replace(): void {
    this.powerLoss();
    this.saved.clear();
    this.node = this.#newNode();
    this.runtime?.install();
  }

  /** Starts a process, which exits by itself if the job specifies that. */
  run(alloc: Allocation, container?: Container): Process {
    this.#deps.onStart(alloc);
    const startedMs = this.#deps.time.nowMs;
    const process: Process = {
      allocId: alloc.ID,
      jobId: alloc.JobID,
      namespace: alloc.Namespace,
      group: alloc.TaskGroup,
      index: allocIndex(alloc.Name),
      machine: this,
      container,
      startedMs,
      exit: undefined,
    };
    this.processes.set(alloc.ID, process);
    this.runtime?.onStart(process);
    const end = container
      ? container.exit && { afterMs: 1_500, exit: container.exit, always: true }
      : this.#endOf(alloc);
    if (end) {
      this.#deps.time.after(end.afterMs, () => {
        const failsNow = end.exit === 'failed' && !end.always && !this.#deps.tasksMayFail();
        if (!failsNow) this.end(process, end.exit);
      });
    }
    return process;
  }

  end(process: Process, exit: 'complete' | 'failed'): void {
    if (process.exit || this.processes.get(process.allocId) !== process) return;
    process.exit = exit;
    this.agent?.onExit(process);
  }

  /** Returns when and how an allocation's process exits. The result is the same wherever and whenever it starts. */
  #endOf(alloc: Allocation): { afterMs: number; exit: 'complete' | 'failed'; always: boolean } | undefined {
    const random = seededRandom(`fate/${alloc.ID}`);
    const meta = alloc.Job?.Meta ?? {};
    if (meta[metaKeys.bad] === '1') return { afterMs: 500 + random.int(1_500), exit: 'failed', always: true };
    const fails = random.int(12) === 0;
    if (alloc.Job && isBatchLike(alloc.Job)) {
      const afterMs = (Number(meta[metaKeys.runMs] ?? 1_000) * (50 + random.int(100))) / 100;
      return { afterMs, exit: fails ? 'failed' : 'complete', always: true };
    }
    return fails ? { afterMs: 5_000 + random.int(200_000), exit: 'failed', always: false } : undefined;
  }

  #newNode(): Node {
    this.#images += 1;
    const random = seededRandom(`${this.#seed}/image/${this.#images}`);
    const resources = mockNodeResources({
      Cpu: { CpuShares: 1000 * (2 + random.int(6)), TotalCpuCores: 4, ReservableCpuCores: [0, 1, 2, 3] },
      Memory: { MemoryMB: 1024 * (2 + random.int(8)) },
    });
    return mockNode({
      Attributes: { ...mockNode().Attributes, 'serai.version': '0.6.0' },
      ID: random.uuid(),
      SecretID: random.uuid(),
      Name: this.name,
      Status: 'initializing',
      NodeResources: resources,
      NodeClass: random.int(2) === 0 ? 'a' : 'b',
    });
  }
}

/** One run of a client agent, from start to exit. */
export class Agent {
  readonly clock: ProcessClock;
  readonly rpc: RpcCaller;
  readonly #machine: Machine;
  readonly #random: Random;
  readonly #allocs = new Map<string, LocalAlloc>();
  /** The AllocModifyIndex of allocations that stopped and were removed here, by ID, as in the client. */
  readonly #collected = new Map<string, number>();
  readonly #registration: Registration;
  readonly #sync: AllocSync;
  readonly #watcher: AllocWatcher;
  readonly #work: TaskSet;
  readonly #listed = Promise.withResolvers<void>();

  constructor(machine: Machine, random: Random) {
    this.#machine = machine;
    this.#random = random;
    const { time, network, log } = machine.deps;
    this.clock = new ProcessClock(time, machine.offsetMs);
    const { clock } = this;
    const rpc = network.caller(machine.name, clock);
    this.rpc = rpc;
    this.#work = new TaskSet(log);
    const { ID: nodeId, SecretID: secretId } = machine.node;
    const id = { region: 'global', nodeId, secretId, devMode: false };
    this.#registration = new Registration(id, {
      rpc,
      clock,
      random,
      metrics: nullMetrics,
      log,
      node: () => machine.node,
      onServers: () => {},
      onReturned: () => {
        this.#watcher.refresh();
        this.#tellAll();
      },
    });
    const registered = (signal: AbortSignal): Promise<void> => this.#registration.untilRegistered(signal);
    const shared = { rpc, clock, random, log, registered };
    this.#sync = new AllocSync(id, shared);
    this.#watcher = new AllocWatcher(id, {
      ...shared,
      onForgotten: () => this.#registration.forgotten(),
      onRewound: () => this.#tellAll(),
      indexes: () => this.#indexes(),
      apply: (changes) => this.#apply(changes),
    });
  }

  get machine(): Machine {
    return this.#machine;
  }
  get random(): Random {
    return this.#random;
  }
  get allocs(): ReadonlyMap<string, LocalAlloc> {
    return this.#allocs;
  }
  get isReady(): boolean {
    return this.#registration.status.nodeStatus === 'ready';
  }
  get unsent(): number {
    return this.#sync.pendingCount;
  }

  start(): void {
    for (const saved of this.#machine.saved.values()) {
      const local = this.#add(saved.alloc, saved);
      local.restore();
      this.report(local, false);
    }
    this.#work.run('start', async () => {
      await this.#sync.start();
      await this.#registration.start();
      await this.#watcher.start();
    });
  }

  nodeChanged(): void {
    this.#registration.nodeChanged({ isAwaited: true });
  }

  /** Resolves once the servers have confirmed which allocations belong here. */
  async untilConfirmed(signal: AbortSignal): Promise<void> {
    await this.#registration.untilRegistered(signal);
    await unlessAborted(this.#listed.promise, signal);
  }

  die(): void {
    this.clock.kill();
  }

  /** Shuts the agent down gracefully. Nothing may be left behind. */
  async stop(): Promise<void> {
    for (const local of this.#allocs.values()) local.detach();
    await this.#machine.runtime?.stop();
    await this.#watcher.stop();
    await this.#registration.stop();
    await this.#sync.stop();
    await this.#work.stop();
  }

  onExit(process: Process): void {
    this.#allocs.get(process.allocId)?.onExit(process);
  }

  report(local: LocalAlloc, urgent: boolean): void {
    this.#machine.saved.set(local.id, local.saved);
    this.#sync.update(local.update(), urgent);
  }

  /** Returns whether an allocation has finished. Its replacement waits for that. */
  isOver(allocId: string): boolean {
    return this.#allocs.get(allocId)?.isOver ?? true;
  }
  /** Follows an allocation's predecessors through the servers, with the client's own code. */
  awaitExit(alloc: Allocation, signal: AbortSignal): Promise<void> {
    const { node, deps } = this.#machine;
    const own = { region: 'global', secretId: () => node.SecretID };
    return exitWatcher(own, { rpc: this.rpc, clock: this.clock, log: deps.log })(alloc, signal, () => {});
  }
  onOver(): void {
    for (const local of this.#allocs.values()) local.tryStart();
  }

  #indexes(): Map<string, number> {
    const indexes = new Map(this.#collected);
    for (const [id, local] of this.#allocs) indexes.set(id, local.alloc.AllocModifyIndex);
    return indexes;
  }

  #apply(changes: Parameters<ConstructorParameters<typeof AllocWatcher>[1]['apply']>[0]): void {
    const { diff, allocs } = changes;
    this.#listed.resolve();
    for (const id of diff.removed) {
      this.#collected.delete(id);
      this.#allocs.get(id)?.destroy(() => this.#forget(id));
    }
    for (const id of diff.updated) {
      const alloc = allocs.get(id);
      if (!alloc) continue;
      if (this.#collected.has(id)) this.#collected.set(id, alloc.AllocModifyIndex);
      const local = this.#allocs.get(id);
      local?.change(alloc);
      if (local && alloc.ClientStatus === 'unknown') this.#tellAgain(local);
    }
    for (const id of diff.added) {
      const alloc = allocs.get(id);
      if (alloc) this.#startAlloc(alloc);
    }
  }

  #startAlloc(alloc: Allocation): void {
    if (isClientTerminal(alloc)) {
      this.#collected.set(alloc.ID, alloc.AllocModifyIndex);
      return;
    }
    const local = this.#add(alloc, undefined);
    this.#machine.saved.set(local.id, local.saved);
    local.tryStart();
  }

  #add(alloc: Allocation, saved: SavedAlloc | undefined): LocalAlloc {
    const local = new LocalAlloc(this, alloc, saved);
    this.#allocs.set(alloc.ID, local);
    return local;
  }

  #forget(id: string): void {
    this.#machine.deps.trace.add(`${this.#machine.name} removed alloc ${short(id)}`);
    this.#allocs.delete(id);
    this.#machine.saved.delete(id);
    this.#machine.processes.delete(id);
    this.#sync.forget(id);
    this.onOver();
  }

  #tellAll(): void {
    for (const local of this.#allocs.values()) this.#tellAgain(local);
  }
  #tellAgain(local: LocalAlloc): void {
    this.#sync.forget(local.id);
    this.#sync.update(local.update(), true);
  }
}
