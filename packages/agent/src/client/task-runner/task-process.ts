// SPDX-License-Identifier: MPL-2.0
// The task runner's handle on a task's process. There is at most one, managed by one driver.

import type { TaskImage, TaskResourceUsage } from '@serai/api';
import { AppError, type Logger } from '#base';
import type {
  DiskFootprint,
  DriverNetwork,
  ExecSession,
  ExitResult,
  HealthcheckVerdict,
  ImageHealthcheck,
  ScratchImage,
  ScratchRequest,
  ScratchTask,
  StartContext,
  TaskDriver,
  TaskExec,
  TaskPaths,
  TaskSetup,
  TaskStart,
} from '#drivers';
import type { DriverTaskRecord } from '../store/alloc-record.ts';
import { interpolateValue } from '../task/interpolate.ts';

/** What to run in a task, and whether in a terminal. */
export type ExecCommand = Pick<TaskExec, 'command' | 'terminal' | 'container'> & {
  /** Replaces `${NAME}` in the command from the running task's environment, which includes that of its templates. */
  readonly interpolates?: boolean;
  /** Variables that override the task's. */
  readonly addedEnv?: TaskSetup['env'];
};

/** A copy of a task's process, whose commands get the task's environment. */
export type ScratchProcess = Omit<ScratchTask, 'exec'> & {
  readonly exec: (options: ExecCommand) => Promise<ExecSession>;
};

/** Controls a task's process through its driver. */
export class TaskProcess {
  readonly #log: Logger;
  #driver: TaskDriver | undefined;
  #record: DriverTaskRecord | null;
  /** True while the process exists and the driver tracks it. */
  #attached = false;
  /** True if only the exit result of the process was recovered. */
  #foundExited = false;

  constructor(record: DriverTaskRecord | null, log: Logger) {
    this.#record = record;
    this.#log = log;
  }

  /** The data needed to recover the process after an agent restart, or null if there should be no process. */
  get record(): DriverTaskRecord | null {
    return this.#record;
  }
  get attached(): boolean {
    return this.#attached;
  }
  /** Whether the process is known to run. */
  get isAlive(): boolean {
    return this.#attached && !this.#foundExited;
  }
  get driver(): TaskDriver | undefined {
    return this.#driver;
  }
  get setup(): TaskSetup | undefined {
    return this.#record?.setup;
  }
  /** The image of the process, if it is a container's. */
  get image(): TaskImage | undefined {
    return this.#attached && this.#record ? this.#driver?.imageOf?.(this.#record.id) : undefined;
  }

  async start(
    driver: TaskDriver,
    of: {
      readonly request: TaskStart;
      readonly setup: TaskSetup;
      readonly jobEnv: DriverTaskRecord['jobEnv'];
      readonly context: StartContext;
    },
  ): Promise<void> {
    const { request, setup, jobEnv, context } = of;
    const { handle } = await driver.start(request, context);
    this.#driver = driver;
    this.#record = { id: request.id, driver: driver.name, handle, setup, jobEnv };
    this.#foundExited = false;
    this.#attached = true;
  }

  /**
   * Recovers the process that a previous agent started, or its exit result. Returns true if it is still running.
   * @throws AppError if neither exists
   */
  async recover(
    driver: TaskDriver,
    { paths, setup, jobEnv }: { readonly paths: TaskPaths } & Pick<DriverTaskRecord, 'setup' | 'jobEnv'>,
  ): Promise<boolean> {
    const record = this.#record;
    if (!record) throw new AppError('not-found', 'there is nothing to recover');
    const runs = await driver.recover({ id: record.id, paths }, record.handle);
    this.#record = { ...record, setup, jobEnv };
    this.#driver = driver;
    this.#attached = true;
    this.#foundExited = !runs;
    return runs;
  }

  /** Waits for the process to exit. Returns undefined if aborted. */
  async wait(signal: AbortSignal): Promise<ExitResult | undefined> {
    if (!this.#driver || !this.#record) return undefined;
    try {
      return await this.#driver.wait(this.#record.id, signal);
    } catch (error) {
      if (signal.aborted) return undefined;
      return { exitCode: -1, signal: 0, oomKilled: false, error: AppError.from(error).message };
    }
  }

  async stop(parameters: { readonly signal: string; readonly timeoutMs: number }): Promise<void> {
    if (this.#attached && this.#record) await this.#driver?.stop(this.#record.id, parameters);
  }

  /** Marks the process as exited, which disables signals, statistics and stop requests. */
  markEnded(): void {
    this.#attached = false;
  }

  /** Releases the driver's resources for the process. */
  async clear(): Promise<void> {
    const record = this.#record;
    this.#attached = false;
    this.#record = null;
    if (!record) return;
    await this.#driver?.destroy(record.id).catch((error: unknown) => {
      this.#log.warn('cleaning up after task failed', { error });
    });
  }

  /** Discards the record of a process that could not be recovered. */
  drop(): void {
    this.#attached = false;
    this.#record = null;
  }

  async signal(signal: string): Promise<void> {
    const { driver, id } = this.#running();
    if (!driver.capabilities.sendSignals)
      throw new AppError('unsupported', `driver "${driver.name}" can't send signals`);
    await driver.signal(id, signal);
  }

  /** @throws AppError if there is no process, or its driver does not support exec */
  async exec(options: ExecCommand, paths: TaskExec['paths']): Promise<ExecSession> {
    const { driver, id } = this.#running();
    if (!driver.capabilities.exec)
      throw new AppError('unsupported', `driver "${driver.name}" can't run commands in a task`);
    if (options.container && !['docker', 'podman'].includes(driver.name))
      throw new AppError('unsupported', 'only a command in a container can choose its user or directory');
    return await driver.exec(id, this.#execRequest(options, paths));
  }

  /** Returns the image of the process, if its driver can copy it for a rehearsal. */
  async inspectImage(): Promise<ScratchImage | undefined> {
    const { driver, id } = this.#running();
    return await driver.scratch?.imageOf(id);
  }

  /** Starts a copy of the process for a rehearsal. The caller has the driver remove it. */
  async startScratch(request: ScratchRequest, paths: TaskPaths): Promise<ScratchProcess> {
    const { driver, id } = this.#running();
    if (!driver.scratch) throw new AppError('unsupported', `the ${driver.name} driver can't copy a task`);
    // The copy may outlive the process.
    const { setup } = this;
    const copy = await driver.scratch.start({ id, paths }, request);
    return { ...copy, exec: (options) => copy.exec(this.#execRequest(options, paths, setup)) };
  }

  #execRequest(options: ExecCommand, paths: TaskExec['paths'], setup = this.setup): TaskExec {
    // Never fall back to the agent's user.
    if (!setup)
      throw new AppError('unavailable', 'the user and environment of the task are unknown; restart it first');
    const { interpolates, addedEnv = {}, ...exec } = options;
    const { env } = setup;
    const command = interpolates
      ? interpolateValue(exec.command, (name) => (Object.hasOwn(env, name) ? env[name] : undefined))
      : exec.command;
    // A container's launcher would restore the task's own values.
    const overrides = Object.keys(addedEnv).some((name) => Object.hasOwn(env, name));
    const variables = { env: { ...env, ...addedEnv }, ...(overrides && { secretNames: [] }) };
    return { ...setup, ...exec, ...variables, command, paths };
  }

  async stats(): Promise<TaskResourceUsage | undefined> {
    if (!this.#attached) return undefined;
    const { driver, id } = this.#running();
    return await driver.stats(id);
  }

  async diskFootprint(device: number): Promise<DiskFootprint | undefined> {
    if (!this.#attached) return undefined;
    const { driver, id } = this.#running();
    return await driver.diskFootprint?.(id, device);
  }

  async imageHealthcheck(): Promise<ImageHealthcheck | undefined> {
    const { driver, id } = this.#running();
    return await driver.imageHealthcheck?.(id);
  }

  async checkRepeater(): Promise<string | undefined> {
    const { driver, id } = this.#running();
    return await driver.checkRepeater?.(id);
  }

  async daemonVerdict(): Promise<HealthcheckVerdict | undefined> {
    const { driver, id } = this.#running();
    return await driver.daemonVerdict?.(id);
  }

  async freezer(): Promise<string | undefined> {
    const { driver, id } = this.#running();
    return await driver.freezer?.(id);
  }

  /** Returns the task's driver network, or the reason why there is none. */
  async network(): Promise<DriverNetwork | string> {
    const { driver, id } = this.#running();
    return (await driver.network?.(id)) ?? noNetworksReason(driver.name);
  }

  /** @throws AppError with Nomad's text when there is no process. */
  assertRunning(): void {
    this.#running();
  }

  #running(): { driver: TaskDriver; id: string } {
    if (!this.#attached || !this.#driver || !this.#record) throw new AppError('invalid', 'Task not running');
    return { driver: this.#driver, id: this.#record.id };
  }
}

/** Returns the message that explains that a task driver does not provide networks for its tasks. */
export function noNetworksReason(driver: string): string {
  return `the driver "${driver}" does not provide task networks`;
}
