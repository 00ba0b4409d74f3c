// SPDX-License-Identifier: MPL-2.0
// A fake task driver. Its tasks are stored outside the driver, like real processes, so that a second driver can recover them.

import { PassThrough } from 'node:stream';
import { type TaskResourceUsage, TaskResourceUsage as TaskResourceUsageSchema, zero } from '@serai/api';
import { AppError } from '#base';
import type {
  DriverCapabilities,
  DriverFingerprint,
  DriverNetwork,
  ExecSession,
  ExitResult,
  StartedTask,
  TaskDriver,
  TaskExec,
  TaskStart,
  TerminalSize,
} from '#drivers';

/** An exec session whose output and exit the test controls. */
export class FakeExec implements ExecSession {
  readonly request: TaskExec;
  readonly stdin = new PassThrough();
  readonly stdout = new PassThrough();
  readonly stderr = new PassThrough();
  readonly sizes: TerminalSize[] = [];
  killed = false;
  readonly #ended = Promise.withResolvers<ExitResult>();

  constructor(request: TaskExec) {
    this.request = request;
  }
  resize(size: TerminalSize): void {
    this.sizes.push(size);
  }
  kill(): void {
    this.killed = true;
    this.exit(137, { signal: 9 });
  }
  exit(exitCode: number, rest: Partial<ExitResult> = {}): void {
    this.stdout.end();
    this.stderr.end();
    this.#ended.resolve({ exitCode, signal: 0, oomKilled: false, ...rest });
  }
  wait(): Promise<ExitResult> {
    return this.#ended.promise;
  }
}

/** A task on the fake driver, with a record of what was done to it. */
export interface FakeTask {
  readonly request: TaskStart;
  readonly signals: string[];
  /** Its exec sessions, in order. */
  readonly execs: FakeExec[];
  /** The arguments of `stop`. */
  stopped: { readonly signal: string; readonly timeoutMs: number } | undefined;
  exit: ExitResult | undefined;
  readonly ended: PromiseWithResolvers<ExitResult>;
}

/** The fake driver's process table, which survives a driver restart. */
export class FakeTasks {
  readonly byId = new Map<string, FakeTask>();
  /** Task IDs in start order. */
  readonly started: string[] = [];

  /** Returns the most recent run of a task. @throws if it was never started */
  of(taskName: string): FakeTask {
    const id = this.started.findLast((known) => known.split('/')[1] === taskName);
    const task = id === undefined ? undefined : this.byId.get(id);
    if (!task) throw new Error(`task "${taskName}" was not started`);
    return task;
  }
  has(taskName: string): boolean {
    return this.started.some((id) => id.split('/')[1] === taskName);
  }
  names(): string[] {
    return this.started.map((id) => id.split('/')[1] ?? '');
  }
  /** Makes a task exit. */
  exit(taskName: string, exitCode: number, rest: Partial<ExitResult> = {}): void {
    const task = this.of(taskName);
    task.exit = { exitCode, signal: 0, oomKilled: false, ...rest };
    task.ended.resolve(task.exit);
  }
}

/** A task driver that runs nothing. The test decides when each task exits. */
export class FakeDriver implements TaskDriver {
  readonly name: string;
  capabilities: DriverCapabilities = {
    sendSignals: true,
    exec: true,
    fsIsolation: 'none',
    mounts: false,
    networks: true,
  };
  readonly tasks: FakeTasks;
  readonly destroyed: string[] = [];
  health: DriverFingerprint = { health: 'healthy', description: 'Healthy', attributes: {} };
  /** Errors thrown by the next starts, one each. */
  readonly startErrors: AppError[] = [];
  /** Whether a task exits as soon as it is stopped. */
  stopsAtOnce = true;
  /** Unset by default, like a driver whose tasks use the host network. */
  network?: (taskId: string) => Promise<DriverNetwork | string>;
  imageHealthcheck?: NonNullable<TaskDriver['imageHealthcheck']>;
  daemonVerdict?: NonNullable<TaskDriver['daemonVerdict']>;
  readonly #known = new Set<string>();

  constructor(name = 'fake', tasks: FakeTasks = new FakeTasks()) {
    this.name = name;
    this.tasks = tasks;
  }

  parseConfig(config: Readonly<Record<string, unknown>>): unknown {
    if ('bad' in config) throw new AppError('invalid', 'config of driver fake: unknown key "bad"');
    return config;
  }
  async fingerprint(): Promise<DriverFingerprint> {
    return this.health;
  }
  async start(request: TaskStart): Promise<StartedTask> {
    const error = this.startErrors.shift();
    if (error) throw error;
    this.tasks.byId.set(request.id, {
      request,
      signals: [],
      execs: [],
      stopped: undefined,
      exit: undefined,
      ended: Promise.withResolvers<ExitResult>(),
    });
    this.tasks.started.push(request.id);
    this.#known.add(request.id);
    return { handle: { id: request.id } };
  }
  async recover({ id: taskId }: Pick<TaskStart, 'id'>, handle: unknown): Promise<boolean> {
    if (handle === null || !this.tasks.byId.has(taskId))
      throw new AppError('not-found', 'the task has no valid handle to reattach to');
    this.#known.add(taskId);
    return this.tasks.byId.get(taskId)?.exit === undefined;
  }
  async sweep(..._view: Parameters<NonNullable<TaskDriver['sweep']>>): Promise<number> {
    return 0;
  }
  wait(taskId: string, signal: AbortSignal): Promise<ExitResult> {
    const task = this.#get(taskId);
    return new Promise((resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
      task.ended.promise.then(resolve, reject);
    });
  }
  async stop(taskId: string, options: { signal: string; timeoutMs: number }): Promise<void> {
    const task = this.#get(taskId);
    task.stopped = options;
    if (this.stopsAtOnce) {
      task.exit = { exitCode: 130, signal: 2, oomKilled: false };
      task.ended.resolve(task.exit);
    }
    await task.ended.promise;
  }
  async signal(taskId: string, signal: string): Promise<void> {
    this.#get(taskId).signals.push(signal);
  }
  async stats(taskId: string): Promise<TaskResourceUsage> {
    this.#get(taskId);
    return { ...zero(TaskResourceUsageSchema), Timestamp: 1 };
  }
  async exec(taskId: string, request: TaskExec): Promise<ExecSession> {
    const task = this.#get(taskId);
    if (task.exit) throw new AppError('not-found', 'the task is not running');
    const session = new FakeExec(request);
    task.execs.push(session);
    return session;
  }
  async destroy(taskId: string): Promise<void> {
    this.destroyed.push(taskId);
    this.#known.delete(taskId);
  }

  #get(taskId: string): FakeTask {
    const task = this.#known.has(taskId) ? this.tasks.byId.get(taskId) : undefined;
    if (!task) throw new AppError('not-found', `driver ${this.name} does not know task ${taskId}`);
    return task;
  }
}

/** A driver registry with a fixed list of drivers. */
export class FakeDrivers {
  readonly #drivers: readonly TaskDriver[];
  constructor(...drivers: readonly TaskDriver[]) {
    this.#drivers = drivers;
  }
  get names(): readonly string[] {
    return this.#drivers.map((driver) => driver.name);
  }
  get(name: string): TaskDriver {
    const driver = this.#drivers.find((known) => known.name === name);
    if (!driver) throw new AppError('not-found', `unknown driver "${name}"`);
    return driver;
  }
}
