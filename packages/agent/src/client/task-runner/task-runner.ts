// SPDX-License-Identifier: MPL-2.0
// The interface through which an allocation and users observe and control one task. Its loop (task-loop.ts) owns the
// task: a call here only records a request and wakes the loop, or stops the process.

import type { Allocation, ServiceCheckState, TaskCommand, TaskResourceUsage, TaskState } from '@serai/api';
import { AppError, Notifier, SafeDir, shellQuote } from '#base';
import type {
  DiskFootprint,
  DriverNetwork,
  ExecSession,
  HealthcheckVerdict,
  ImageHealthcheck,
  ScratchImage,
  ScratchRequest,
} from '#drivers';
import { isComposeJob } from '#model';
import type { TaskRecord } from '../store/alloc-record.ts';
import { Redactor } from '../task/redactor.ts';
import { type TaskEventDraft, taskEvents } from '../task/task-events.ts';
import { type KeptServices, phaseOf, type RestartRequest, type TaskView } from '../task/task-view.ts';
import { PostStart } from './task-commands.ts';
import { TaskLaunch } from './task-launch.ts';
import { TaskLoop } from './task-loop.ts';
import { type ExecCommand, noNetworksReason, type ScratchProcess, TaskProcess } from './task-process.ts';
import { TaskRequests } from './task-requests.ts';
import {
  type TaskRunnerDependencies,
  type TaskRunnerOptions,
  taskDefinition,
} from './task-runner-options.ts';
import { TaskStateMachine } from './task-state.ts';
import { TaskStop } from './task-stop.ts';

/** Number of characters that are saved of the end of a command's output. Callers pass more, so that no secret is cut. */
const savedOutputLength = 8_000;

/** The parts of the job that messages about a task quote. Whoever can read its events can read these. */
function publicTextOf(alloc: Allocation, taskName: string): string {
  const { task, job } = taskDefinition(alloc, taskName);
  return JSON.stringify([alloc.Namespace, alloc.Name, job?.Region, task]);
}

/** Runs one task of an allocation. */
export class TaskRunner {
  readonly name: string;
  /** Set while a backup has frozen its processes, so that the allocation's checks rest. */
  isFrozen = false;
  readonly #deps: TaskRunnerDependencies;
  readonly #machine: TaskStateMachine;
  readonly #process: TaskProcess;
  readonly #launch: TaskLaunch;
  readonly #stop: TaskStop;
  readonly #requests: TaskRequests;
  readonly #loop: TaskLoop;
  readonly #redactor: Redactor;
  readonly #changes = new Notifier();
  #alloc: Allocation;

  constructor(options: TaskRunnerOptions, dependencies: TaskRunnerDependencies) {
    const { taskName, record } = options;
    this.name = taskName;
    this.#deps = dependencies;
    this.#alloc = options.alloc;
    const redactor = new Redactor(() => publicTextOf(this.#alloc, taskName));
    this.#redactor = redactor;
    const plainLog = dependencies.log.child('task', { alloc_id: options.alloc.ID, task: taskName });
    const log = redactor.logger(plainLog);
    this.#machine = new TaskStateMachine(record?.state, {
      ...dependencies,
      log: plainLog,
      redactor,
      onChange: (change) => {
        this.#changes.notify();
        return dependencies.onChange(change);
      },
    });
    this.#process = new TaskProcess(record?.driverTask ?? null, log);
    this.#requests = new TaskRequests({ isConfirmed: record === undefined });
    const shared = {
      ...dependencies,
      ...options,
      log,
      redactor,
      alloc: () => {
        const NetworkStatus = dependencies.networkStatus?.();
        return NetworkStatus ? { ...this.#alloc, NetworkStatus } : this.#alloc;
      },
      machine: this.#machine,
      process: this.#process,
      requests: this.#requests,
    };
    this.#launch = new TaskLaunch(shared);
    const exec = (command: TaskCommand): Promise<ExecSession> => this.exec(this.#launch.execOf(command));
    this.#stop = new TaskStop({ ...shared, exec });
    const postStart = new PostStart({
      ...shared,
      exec,
      saveOutput: (output) => this.saveOutput('post_start', output),
      fail: (reason) => this.fail(reason),
    });
    this.#loop = new TaskLoop(
      { ...shared, launch: this.#launch, postStart, stop: this.#stop, control: this },
      record?.restarts,
    );
    // It has run before, so the lifecycle order was already satisfied.
    if (this.#process.record) this.#requests.release();
    // A sidecar without a process must start again before the tasks that wait for it.
    else if (this.view.sidecar && this.#machine.kind === 'pending') this.#machine.newRound();
    if (!record) this.#machine.add(taskEvents.received());
  }

  get state(): TaskState {
    return this.#machine.state;
  }
  get record(): TaskRecord {
    return { state: this.state, driverTask: this.#process.record, restarts: this.#loop.restarts };
  }
  get view(): TaskView {
    const { task } = taskDefinition(this.#alloc, this.name);
    return {
      name: this.name,
      ...phaseOf(task ?? { Lifecycle: null }),
      after: task?.Lifecycle?.After,
      waitForHealthy: task?.WaitForHealthy,
      leader: task?.Leader ?? false,
      sharesNetwork: task?.Lifecycle?.Hook === 'poststart' && isComposeJob(this.#alloc.Job),
      state: this.#machine.kind,
      failed: this.state.Failed,
      started: this.#machine.startedInRound,
      released: this.#requests.released,
      killed: this.#requests.kill !== undefined,
      restart: this.#requests.restart,
      awaitsDump: this.#alloc.DesiredTransition.AwaitsDump?.includes(this.name),
      awaitsPostStart: Boolean(this.state.PendingPostStarts),
    };
  }
  get isRunning(): boolean {
    return this.#process.attached;
  }
  /** Like `isRunning`, but true until the exit of the process has been handled. */
  get isSupervised(): boolean {
    return this.#machine.kind === 'running' && this.#process.driver !== undefined;
  }
  /** Like `isRunning`, but false for a process that exited while the agent was down. */
  get isAlive(): boolean {
    return this.#process.isAlive;
  }
  /** The reason why the driver never provides a task network, or undefined if it may. */
  get neverHasNetwork(): string | undefined {
    const name = taskDefinition(this.#alloc, this.name).task?.Driver;
    return name === undefined || this.#deps.drivers.get(name).network ? undefined : noNetworksReason(name);
  }
  /** The environment that the task's process was started with, or undefined if it has no process. */
  get env(): Readonly<Record<string, string>> | undefined {
    return this.#process.setup?.env;
  }
  /** The network and mounts that the task's process was started with, or undefined if it has no process. */
  get setup(): TaskProcess['setup'] {
    return this.#process.setup;
  }
  /** Whether its process was started as the account of a confined job. */
  get isConfined(): boolean {
    return this.#process.setup?.user?.isConfined === true;
  }
  get hasStarted(): boolean {
    return this.#machine.hasStarted;
  }
  update(alloc: Allocation): void {
    this.#alloc = alloc;
    if (this.#requests.kill && alloc.DesiredTransition.NoShutdownDelay) this.#stop.hurry();
  }

  /** Resolves when the task is dead, or after `detach`. */
  async run(): Promise<void> {
    await this.#loop.run();
  }

  /** Allows the task to start, according to the allocation's lifecycle order. */
  release(): void {
    this.#requests.release();
  }

  /** Stops the task permanently. A second call has no effect, except that it may skip the shutdown delay. */
  kill(event?: TaskEventDraft, options: { skipShutdownDelay?: boolean } = {}): void {
    if (options.skipShutdownDelay) this.#stop.hurry();
    if (this.#requests.kill || this.#machine.kind === 'dead') return;
    this.#requests.end(event);
    if (this.#process.attached) this.#stop.begin();
  }

  /** Kills the task without its shutdown delay and kill timeout. A task that is stopping or dead only records the event. */
  evict(event: TaskEventDraft): void {
    if (this.#requests.kill || this.#machine.kind === 'dead')
      this.addEvent({ ...event, fields: { ...event.fields, FailsTask: false, Details: {} } });
    this.kill(event, { skipShutdownDelay: true });
    this.#stop.force();
  }

  restart(reason: string, request: RestartRequest = {}): void {
    this.#process.assertRunning();
    if (this.#requests.kill) return;
    this.#requests.restart = request;
    this.#machine.publish(taskEvents.restartSignaled(reason));
    this.#stop.begin();
  }

  /** Resolves when a requested restart has started a process or failed to, or with false when `signal` aborts. */
  async untilRestarted(signal: AbortSignal): Promise<boolean> {
    const end = AbortSignal.any([signal, this.#requests.detachSignal]);
    const isPending = (): boolean => Boolean(this.#requests.restart) && this.#machine.kind !== 'dead';
    while (isPending() && !end.aborted) await this.#changes.next(end).catch(() => {});
    return !isPending();
  }

  /** Restarts the process when it is the allocation's turn in a rolling restart. */
  restartInTurn(exited: AbortSignal, kept: KeptServices, reason?: string): void {
    this.#machine.publish(
      reason === undefined
        ? taskEvents.template('Template re-rendered; waiting for its turn in a rolling restart')
        : taskEvents.restartQueued(reason),
    );
    this.#deps.requestRestart?.(exited, kept, reason);
  }

  /** Returns why the client would refuse to start this running task now, or undefined if it would not. */
  denial(options: { readonly withoutHostAccess: boolean }): string | undefined {
    return this.#launch.denial(options);
  }

  /** Whether its driver downloads something, such as an image, that `prefetch` can get ahead of the start. */
  get canPrefetch(): boolean {
    return this.#launch.prefetchingDriver() !== undefined;
  }

  async prefetch(signal: AbortSignal): Promise<void> {
    await this.#launch.prefetch(signal);
  }

  /** Stops the task permanently because one of its hooks failed. */
  fail(reason: string): void {
    this.kill(taskEvents.givenUp(reason));
  }

  /** Stops the process, and restarts it once the servers confirm that it belongs on this machine. */
  suspend(): void {
    if (
      !this.#process.attached ||
      this.#requests.kill ||
      (this.#requests.restart && !this.#requests.isConfirmed)
    )
      return;
    this.#requests.isConfirmed = false;
    this.#stop.hurry();
    this.restart('another agent runs with the identity of this node');
  }

  /** Keeps the task from starting, and makes any exit from now on a restart instead of a success or a failure. */
  prepareInterruption(): void {
    this.#requests.holdBack();
    if (this.#process.isAlive && !this.#requests.kill) this.#requests.restart = {};
  }

  /** Stops the process until the next agent starts it. A second call has no effect. */
  interrupt(reason: string): void {
    if (this.#process.attached && !this.#stop.isRunning) this.restart(reason);
  }

  /** Part of restarting all tasks in lifecycle order: stops this task, or revives it if dead, and makes it wait for its turn. */
  requeue(reason: string): void {
    this.#requests.holdBack();
    this.#machine.newRound();
    if (this.#process.attached) {
      this.restart(reason);
      return;
    }
    if (this.#machine.kind !== 'dead') return;
    this.#requests.kill = undefined;
    this.#requests.restart = undefined;
    this.#machine.restart(taskEvents.restartSignaled(reason));
  }

  async signal(signal: string): Promise<void> {
    this.#process.assertRunning();
    this.#machine.publish(taskEvents.signaling(signal));
    await this.#process.signal(signal);
  }

  /** Runs a command in the task's directory and environment, as its user. The caller must close the session. */
  async exec(options: ExecCommand): Promise<ExecSession> {
    return await this.#process.exec(options, this.#deps.allocDir.taskPaths(this.name));
  }

  async inspectImage(): Promise<ScratchImage | undefined> {
    return await this.#process.inspectImage();
  }

  /** Starts a copy of the task without a network, in which a restore is rehearsed. */
  async startScratch(request: ScratchRequest): Promise<ScratchProcess> {
    return await this.#process.startScratch(request, this.#deps.allocDir.taskPaths(this.name));
  }

  /** Returns the standard streams of a one-off run that waits for its session, and lets it start. */
  attach(): ExecSession {
    return this.#launch.attachment.take();
  }

  /** Returns the task's driver network, or the reason why there is none. */
  async network(): Promise<DriverNetwork | string> {
    return await this.#process.network();
  }

  async imageHealthcheck(): Promise<ImageHealthcheck | undefined> {
    return await this.#process.imageHealthcheck();
  }

  async checkRepeater(): Promise<string | undefined> {
    return await this.#process.checkRepeater();
  }

  async daemonVerdict(): Promise<HealthcheckVerdict | undefined> {
    return await this.#process.daemonVerdict();
  }

  /** Stores and reports the verdict of its container's health check. */
  setHealthcheck(state: ServiceCheckState | undefined): void {
    this.#machine.setHealthcheck(state);
    void this.#machine.changed({ urgent: true });
  }

  async stats(): Promise<TaskResourceUsage | undefined> {
    return await this.#process.stats();
  }

  /** Returns where its container occupies the file system with this device number. */
  async diskFootprint(device: number): Promise<DiskFootprint | undefined> {
    return await this.#process.diskFootprint(device);
  }

  /** Returns the cgroup file that freezes its processes, if it has one. */
  async freezer(): Promise<string | undefined> {
    return await this.#process.freezer();
  }

  /** Removes the task's secrets from a message that is reported elsewhere than in its events. */
  redact(text: string): string {
    return this.#redactor.text(text);
  }

  /**
   * Stores a failed command's output beside the task's logs, and returns how to read it. Output can quote the task's
   * data, so it must stay out of errors and events, which viewers read.
   */
  async saveOutput(name: string, output: string): Promise<string> {
    if (output.trim() === '') return 'it printed no error';

    const { ID, Namespace } = this.#alloc;
    const path = `alloc/logs/${this.name}.${name}.txt`;
    const text = this.redact(output).slice(-savedOutputLength);
    try {
      await new SafeDir(this.#deps.allocDir.path).writeFile(path, text, { mode: 0o600 });
      return `"serai alloc fs -namespace=${Namespace} ${ID.slice(0, 8)} ${shellQuote(path)}" shows its output`;
    } catch (error) {
      return `its output could not be saved (${AppError.from(error).message})`;
    }
  }

  addEvent(event: TaskEventDraft): void {
    this.#machine.publish(event);
  }

  /** Ends the loop when the agent shuts down, and leaves the process running. */
  detach(): void {
    this.#launch.processEnded();
    this.#requests.detach();
  }
}
