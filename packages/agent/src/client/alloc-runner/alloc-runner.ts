// SPDX-License-Identifier: MPL-2.0
// Runs one allocation on this node. alloc-plan.ts decides the steps, and the task runners carry them out.

import type {
  Allocation,
  AllocDeploymentStatus,
  AllocRestart,
  CheckQueryResult,
  TaskState,
} from '@serai/api';
import { AppError, type Logger, Notifier, TaskSet } from '#base';
import { findTaskGroup, isComposeJob, isServerTerminal } from '#model';
import { AllocServices } from '../services/alloc-services.ts';
import { servedAlloc } from '../services/served-alloc.ts';
import { type AllocRecord, type AllocSetup, emptySetup } from '../store/alloc-record.ts';
import { AllocDir } from '../task/alloc-dir.ts';
import { Drain } from '../task/drain.ts';
import { type TaskEventDraft, taskEvents } from '../task/task-events.ts';
import type { Stage } from '../task/task-view.ts';
import { TaskRunner } from '../task-runner/task-runner.ts';
import type { AllocHookContext } from './alloc-hook.ts';
import { postrun, prerun } from './alloc-hook.ts';
import type { AllocRunnerDependencies, AllocRunnerOptions } from './alloc-runner-options.ts';
import { AllocTasks } from './alloc-tasks.ts';
import type { ClientStatus } from './client-status.ts';
import { deploymentStatusAfterUpdate, withHealth } from './client-status.ts';
import { prefetchImages } from './prefetch.ts';
import { RecordWriter } from './record-writer.ts';
import { RollingRestart } from './rolling-restart.ts';
import { RunLimit } from './run-limit.ts';

/** Runs one allocation: its hooks, tasks and services, and the persistence of its state. */
export class AllocRunner {
  readonly id: string;
  readonly dir: AllocDir;
  readonly #options: AllocRunnerOptions;
  readonly #deps: AllocRunnerDependencies;
  readonly #log: Logger;
  readonly #work: TaskSet;
  readonly #tasks: AllocTasks;
  readonly #changed = new Notifier();
  /** Aborted to end a group shutdown delay that has begun. */
  readonly #hurry = new AbortController();
  #unreported: { readonly urgent: boolean } | undefined;
  readonly #services: AllocServices;
  readonly #drain: Drain;
  readonly #rolling: RollingRestart;
  readonly #runLimit: RunLimit;
  /** The replacement whose images it waits for before it drains. */
  #awaited: AllocRunner | undefined;
  readonly #restored: boolean;
  readonly #keeper: RecordWriter;
  #setup: AllocSetup;
  #alloc: Allocation;
  #deploymentStatus: AllocDeploymentStatus | null;
  /** `starting` until the prerun hooks have finished. `stopped` once it has drained: its tasks are then killed in order. */
  #stage: Stage = 'starting';
  /** Whether its tasks are stopped for the next agent, so that no further one may start. */
  #isInterrupted = false;
  #copies = 0;
  #watch = new AbortController();
  /** Aborted when the allocation must stop, which cancels any setup in progress. */
  readonly #cancelHooks = new AbortController();

  constructor(options: AllocRunnerOptions, dependencies: AllocRunnerDependencies) {
    this.id = options.alloc.ID;
    this.#options = options;
    this.#deps = dependencies;
    this.#log = dependencies.log.child('alloc', { alloc_id: this.id });
    this.#work = new TaskSet(this.#log);
    this.#alloc = options.alloc;
    this.#setup = options.record?.setup ?? emptySetup;
    const { store, clock } = dependencies;
    this.#keeper = new RecordWriter({
      store,
      clock,
      log: this.#log,
      work: this.#work,
      record: () => this.record,
    });
    this.#deploymentStatus = options.record?.deploymentStatus ?? options.alloc.DeploymentStatus;
    this.dir = new AllocDir({
      allocRoot: options.allocDir,
      stateRoot: options.taskStateDir,
      allocId: this.id,
      ...(dependencies.secrets ? { secrets: dependencies.secrets } : {}),
    });
    const records = Object.values(options.record?.tasks ?? {});
    this.#restored = records.some((task) => task.driverTask !== null || (task.state.Restarts ?? 0) > 0);
    const group = findTaskGroup(options.alloc.Job, options.alloc.TaskGroup);
    this.#tasks = new AllocTasks((group?.Tasks ?? []).map(({ Name }) => this.#makeTask(Name)));
    this.#services = this.#makeServices();
    this.#drain = new Drain({
      clock,
      alloc: () => this.#alloc,
      withdraw: (task, signal) => this.#services.withdraw(task, signal),
    });
    this.#runLimit = new RunLimit(clock, options.record?.beganMs, (event) => {
      this.#tasks.killAll(event);
      if (!this.isOver) this.stop();
    });
    this.#rolling = new RollingRestart(options.record?.restart, {
      ...dependencies,
      work: this.#work,
      tasks: this.#tasks,
      alloc: () => this.#alloc,
      services: () => this.#services,
      restartAll: (reason) => this.#restartAll(reason),
      onChange: () => {
        this.#keeper.saveSoon();
        this.#report(true);
      },
    });
  }

  get alloc(): Allocation {
    return this.#alloc;
  }
  get setup(): AllocSetup {
    return this.#setup;
  }
  get tasks(): ReadonlyMap<string, TaskRunner> {
    return this.#tasks.byName;
  }
  get status(): ClientStatus {
    return this.#tasks.status;
  }
  /** Whether all its tasks are dead. */
  get isOver(): boolean {
    return this.#tasks.areOver;
  }
  /** Whether it has not started yet, typically because its predecessor still runs. */
  get isWaiting(): boolean {
    return this.#stage === 'starting' && !this.isOver;
  }
  get deploymentStatus(): AllocDeploymentStatus | null {
    return this.#deploymentStatus;
  }
  get taskStates(): Record<string, TaskState> {
    return this.#tasks.states;
  }
  /** By check id. */
  get checkResults(): Record<string, CheckQueryResult> {
    return this.#services.results;
  }
  /** Whether its main tasks have a process and its checks pass right now. */
  get isHealthy(): boolean {
    return (
      this.#tasks.areMainsRunning && this.#services.health.every((it) => it.healthySinceMs !== undefined)
    );
  }
  /** The rolling restart that it requests or has carried out. */
  get restartReport(): AllocRestart | undefined {
    return this.#rolling.report;
  }
  get record(): AllocRecord {
    const { records: tasks } = this.#tasks;
    const restart = this.#rolling.latest;
    return {
      alloc: this.#alloc,
      tasks,
      deploymentStatus: this.#deploymentStatus,
      setup: this.#setup,
      beganMs: this.#runLimit.beganMs,
      ...(restart && { restart }),
    };
  }

  start(): void {
    this.#work.run('run', (signal) => this.#run(signal).finally(() => this.#runLimit.cancel()));
    if (!this.isOver) this.#runLimit.follow(this.#alloc);
  }

  /** Applies an update from the servers: a stop, or an in-place change. */
  update(alloc: Allocation): void {
    const before = this.#alloc;
    this.#alloc = alloc;
    this.#deploymentStatus = deploymentStatusAfterUpdate(this.#deploymentStatus, { before, now: alloc });
    for (const task of this.#tasks.all) task.update(alloc);
    if (!this.isOver && !this.#detached) this.#runLimit.follow(alloc);
    if (isServerTerminal(alloc)) this.#cancelHooks.abort();
    if (this.#mustStop && alloc.DesiredTransition.NoShutdownDelay) this.#hurry.abort();
    this.#keeper.saveSoon();
    if (this.#stage === 'starting') return;
    this.#services.update();
    if (!isServerTerminal(alloc)) {
      if (alloc.DeploymentID !== before.DeploymentID) this.#startWatch();
      if (alloc.Job?.Version !== before.Job?.Version) this.#updateHooks();
      this.#rolling.update();
    }
    this.#advance();
  }

  /** Pulls this allocation's images while it waits for its predecessor on another node. */
  prefetch(): void {
    const tasks = this.#tasks.all.filter((task) => task.canPrefetch);
    this.#work.run('prefetch', (signal) =>
      prefetchImages(tasks, {
        clock: this.#deps.clock,
        signals: [signal, this.#cancelHooks.signal],
        onEnd: () => {},
      }),
    );
  }

  /** Pulls this allocation's images, and keeps the allocation that it replaces running until they are here. */
  prefetchBefore(previous: AllocRunner): void {
    const tasks = this.#tasks.all.filter((task) => task.canPrefetch);
    if (tasks.length === 0) return;
    previous.#awaited = this;
    const onEnd = (): void => {
      // A further update may have brought another replacement meanwhile.
      if (previous.#awaited === this) previous.#awaited = undefined;
      previous.#advance();
    };
    this.#work.run('prefetch', (signal) => {
      const signals = [signal, this.#cancelHooks.signal, previous.#hurry.signal];
      return prefetchImages(tasks, { clock: this.#deps.clock, signals, onEnd });
    });
  }

  /** Adds a "reconnected" event to the running tasks. */
  noteReconnected(): void {
    for (const task of this.#tasks.all) if (task.isRunning) task.addEvent(taskEvents.reconnected());
  }

  /** Stops all tasks, regardless of the desired status. */
  stop(): void {
    this.#cancelHooks.abort();
    this.#advance();
  }

  /** Stops the processes in their usual order, but leaves the tasks pending, so that the next agent starts them again. */
  async interrupt(reason: string): Promise<void> {
    const { signal } = this.#work;
    this.#isInterrupted = true;
    for (const task of this.#tasks.all) task.prepareInterruption();
    if (this.#stage === 'serving')
      await this.#drain.run({
        task: undefined,
        isFinal: true,
        hurry: this.#hurry.signal,
        signal,
        emit: (event) => this.#tasks.addEvent(event),
      });
    while (this.#stage !== 'starting' && this.#tasks.interruptNext(reason)) await this.#changed.next(signal);
    await this.#keeper.save();
  }

  /** Stops the processes and releases the network, mounts and secrets. The next agent goes on with the same files. */
  async shutDown(): Promise<void> {
    if (!this.isOver) await this.interrupt('The agent is stopping its tasks');
    await this.detach();
    await postrun(this.#deps.allocHooks, this.#context(this.#work.signal));
  }

  /** Shuts the runner down and leaves its tasks running. */
  async detach(): Promise<void> {
    this.#runLimit.cancel();
    for (const task of this.#tasks.all) task.detach();
    await Promise.all([this.#work.stop(), this.#services.stop()]);
  }

  /**
   * Kills all tasks, including poststop ones, and removes the allocation's directories and state.
   * @throws if the runner is detached before its tasks are dead
   */
  async destroy(): Promise<void> {
    this.#tasks.killAll();
    this.stop();
    await this.untilFinished(this.#work.signal);
    this.#services.evaluate();
    await this.detach();
    await this.dir.dropSecrets([...this.tasks.keys()]);
    await this.#deps.releaseLogs?.(this);
    await this.dir.destroy();
    await this.#deps.store.remove(this.id);
  }

  /** Whether another node is copying its ephemeral disk, which blocks garbage collection. */
  get isBeingCopied(): boolean {
    return this.#copies > 0;
  }

  /** Streams the ephemeral disk as a tar archive. With `ended`, it first waits for the tasks to stop. */
  async *copyDisk({ ended, signal }: { ended: boolean; signal: AbortSignal }): AsyncGenerator<Buffer> {
    this.#copies += 1;
    try {
      if (ended) await this.untilFinished(signal);
      yield* this.dir.packDisk([...this.tasks.keys()]);
    } finally {
      this.#copies -= 1;
    }
  }

  async untilFinished(signal?: AbortSignal): Promise<void> {
    while (!this.isOver) {
      signal?.throwIfAborted();
      await this.#changed.next(signal);
    }
  }

  // ── user requests ───────────────────────────────────────────────────────────────────────────────────────────────

  /** Restarts one task, the running tasks (empty name), or with `all` every task in lifecycle order. */
  async restart(taskName: string, all: boolean): Promise<string[]> {
    if (all) {
      if (this.isOver || this.#mustStop) throw new AppError('invalid', 'Allocation is not running');
      this.#restartAll('User requested all tasks to restart');
      return [];
    }
    return await this.#tasks.restart(taskName, this.#deps.clock);
  }

  /** Signals one task, or all running tasks if the name is empty. */
  async signal(taskName: string, signal: string): Promise<void> {
    await this.#tasks.signal(taskName, signal);
  }

  task(name: string): TaskRunner {
    return this.#tasks.get(name);
  }

  #restartAll(reason: string): void {
    this.#drain.reset();
    this.#tasks.requeueAll(reason, (task) => this.#runTask(task));
    this.#report(true);
    this.#advance();
  }

  // ── run ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  async #run(signal: AbortSignal): Promise<void> {
    if (this.isOver) return;
    try {
      this.#keeper.saveSoon();
      const context = this.#context(AbortSignal.any([signal, this.#cancelHooks.signal]));
      this.#setup = await prerun(this.#deps.allocHooks, context, this.#setup);
      this.#services.prepare();
    } catch (error) {
      if (signal.aborted) return;
      if (!this.#cancelHooks.signal.aborted) {
        this.#failSetup(error);
        return await this.#finish(signal);
      }
    }
    this.#stage = 'serving';
    for (const task of this.#tasks.all) this.#runTask(task);
    this.#tasks.reportHealthWaits();
    this.#startWatch();
    this.#updateHooks();
    this.#rolling.update();
    this.#advance();
    await this.#finish(signal);
  }

  async #finish(signal: AbortSignal): Promise<void> {
    await this.untilFinished(signal);
    await postrun(this.#deps.allocHooks, this.#context(signal));
  }

  /** Fails all tasks. Their loops still run, to stop processes that were started before an agent restart. */
  #failSetup(error: unknown): void {
    const message = `failed to setup alloc: ${AppError.from(error).message}`;
    this.#log.error('allocation could not be set up', { error });
    for (const task of this.#tasks.all) {
      task.kill(taskEvents.setupFailure(message), { skipShutdownDelay: true });
      this.#runTask(task);
    }
    // Health is not tracked yet, and a deployment reschedules or rolls back only what is unhealthy.
    if (this.#alloc.DeploymentID !== '' && this.#deploymentStatus?.Healthy !== true) this.#setHealth(false);
  }

  #runTask(task: TaskRunner): void {
    this.#work.run(`task ${task.name}`, () => task.run());
  }

  /** A stop that has begun is finished, even if a snapshot restore takes it back: the services are already withdrawn. */
  get #mustStop(): boolean {
    const hasBegun = this.#stage === 'draining' || this.#stage === 'stopped';
    return hasBegun || this.#cancelHooks.signal.aborted || isServerTerminal(this.#alloc);
  }
  get #detached(): boolean {
    return this.#work.signal.aborted;
  }

  /** Plans and carries out the next steps. */
  #advance(): void {
    if (this.#detached || this.#isInterrupted || this.#stage === 'starting' || this.#stage === 'draining')
      return;
    if (this.#stage === 'stopped' || !this.#mustStop) {
      this.#tasks.advance(this.#alloc, { stopping: this.#stage === 'stopped', services: this.#services });
      this.#services.evaluate();
    } else if (!this.#awaited) {
      this.#stage = 'draining';
      this.#work.run('drain', async (signal) => {
        const emit = (event: TaskEventDraft): void => this.#tasks.addEvent(event);
        await this.#drain.run({ task: undefined, isFinal: true, hurry: this.#hurry.signal, signal, emit });
        this.#stage = 'stopped';
        this.#advance();
      });
    }
  }

  #updateHooks(): void {
    for (const { name, update } of this.isOver ? [] : this.#deps.allocHooks)
      if (update) this.#work.run(`update ${name}`, (signal) => update(this.#context(signal)));
  }

  #startWatch(): void {
    this.#watch.abort();
    this.#watch = new AbortController();
    const { signal } = this.#watch;
    for (const hook of this.#deps.allocHooks) {
      if (!hook.watch || this.isOver) continue;
      const watch = hook.watch;
      this.#work.run(`watch ${hook.name}`, (end) =>
        watch(this.#context(AbortSignal.any([signal, end, this.#cancelHooks.signal]))),
      );
    }
  }

  // ── state ───────────────────────────────────────────────────────────────────────────────────────────────────────

  async #onTaskChange(urgent: boolean): Promise<void> {
    if (this.#detached) return;
    this.#changed.notify();
    // Advance first, so that killing sibling tasks does not wait for the disk.
    if (urgent) this.#advance();
    this.#unreported = { urgent: urgent || this.#unreported?.urgent === true };
    try {
      await this.#keeper.save();
    } finally {
      // Changes that were saved together need one report.
      const unreported = this.#unreported;
      this.#unreported = undefined;
      if (unreported) this.#report(unreported.urgent);
    }
  }

  #report(urgent: boolean): void {
    if (!this.#detached) this.#deps.onUpdate(urgent);
  }

  #setHealth(healthy: boolean): void {
    const now = { alloc: this.#alloc, healthy, nowIso: this.#deps.clock.nowIso() };
    this.#deploymentStatus = withHealth(this.#deploymentStatus, now);
    this.#keeper.saveSoon();
    this.#report(true);
  }

  #context(signal: AbortSignal): AllocHookContext {
    const { Job: job } = this.#alloc;
    const group = findTaskGroup(job, this.#alloc.TaskGroup);
    if (!job || !group)
      throw new AppError('invalid', `allocation has no job with task group "${this.#alloc.TaskGroup}"`);
    return {
      alloc: this.#alloc,
      job,
      group,
      restored: this.#restored,
      dir: this.dir,
      localAllocs: this.#deps.localAllocs,
      clock: this.#deps.clock,
      log: this.#log,
      signal,
      tasks: () => this.#tasks.hooked,
      services: () => this.#services.interpolatedGroupServices(),
      nextChange: (until) => this.#changed.next(until),
      checks: () => this.#services.health,
      emit: (event) => this.#tasks.addEvent(event),
      setHealth: (healthy) => this.#setHealth(healthy),
    };
  }

  #makeServices(): AllocServices {
    const { clock, node, services } = this.#deps;
    const served = servedAlloc({
      region: this.#options.region,
      node,
      dir: this.dir,
      alloc: () => ({ ...this.#alloc, NetworkStatus: this.#setup.networkStatus }),
      stage: () => this.#stage,
      tasks: this.#tasks.byName,
      onCheck: () => {
        this.#changed.notify();
        if (this.#tasks.awaitingHealth.length > 0) this.#advance();
      },
    });
    return new AllocServices(served, { registry: services, clock, log: this.#log });
  }

  #makeTask(taskName: string): TaskRunner {
    const { region, composeKillTimeoutMs, alloc, record } = this.#options;
    const maxKillTimeoutMs =
      (isComposeJob(alloc.Job) && composeKillTimeoutMs) || this.#options.maxKillTimeoutMs;
    return new TaskRunner(
      { region, maxKillTimeoutMs, taskName, alloc, record: record?.tasks[taskName] },
      {
        ...this.#deps,
        log: this.#log,
        allocDir: this.dir,
        onChange: ({ urgent }) => this.#onTaskChange(urgent),
        networkStatus: () => this.#setup.networkStatus,
        requestRestart: (...request) => this.#rolling.request(taskName, ...request),
        drain: (request) => this.#drain.run(request),
      },
    );
  }
}
