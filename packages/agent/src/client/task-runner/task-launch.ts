// SPDX-License-Identifier: MPL-2.0
// Starts a task's process through its hooks and driver, or reattaches to it after an agent restart. Hooks keep running
// alongside it.

import type { Allocation, TaskCommand } from '@serai/api';
import { AppError, type Logger } from '#base';
import { emptyTaskSetup, type StartContext, type TaskDriver, type TaskSetup } from '#drivers';
import { retryWhileDaemonIsDown } from '../task/daemon-wait.ts';
import { taskEnv } from '../task/env-builder.ts';
import type { Redactor } from '../task/redactor.ts';
import { taskEvents } from '../task/task-events.ts';
import type { TaskContext, TaskRun } from '../task/task-hook.ts';
import { Attachment } from './attachment.ts';
import { addedValues, HookRunner, ownEnv, setupFromJob } from './hook-runner.ts';
import { stopParameters } from './kill-options.ts';
import { startRequest } from './start-request.ts';
import type { ExecCommand, TaskProcess } from './task-process.ts';
import type { TaskRequests } from './task-requests.ts';
import { findDriver, type TaskRunnerDependencies, taskDefinition } from './task-runner-options.ts';
import type { TaskStateMachine } from './task-state.ts';

/** The drivers, hooks and task state that a task runner needs to start a task's process or reattach to it. */
export interface TaskLaunchDependencies
  extends Pick<
    TaskRunnerDependencies,
    'allocDir' | 'clock' | 'driverAllowed' | 'drivers' | 'hooks' | 'node' | 'random' | 'reap'
  > {
  readonly taskName: string;
  readonly region: string;
  readonly maxKillTimeoutMs: number;
  readonly process: TaskProcess;
  readonly log: Logger;
  readonly alloc: () => Allocation;
  readonly machine: TaskStateMachine;
  readonly requests: TaskRequests;
  readonly redactor: Redactor;
}

/** Returns the event for a task whose processes should have been killed, but could not be. */
const mayStillRun = (error: unknown): ReturnType<typeof taskEvents.driver> =>
  taskEvents.driver(
    `The task may still be running, because killing it failed: ${AppError.from(error).message}`,
  );

/** Number of unset variables that one task event names. */
const namedVariables = 10;

/** Warns about unset variables in the task's `config`. The task still starts, because its shell may expand them. */
function reportUnsetVariables(context: TaskContext, setup: TaskSetup): void {
  const unset = taskEnv({ ...setup.env, ...setup.secrets }, context).unsetIn(context.task.Config);
  if (unset.length === 0) return;
  const names = unset.slice(0, namedVariables).map((name) => `\${${name.slice(0, 100)}}`);
  context.emit(
    taskEvents.driver(
      `Variables in the task's config are not set, and are passed as literal text: ${names.join(', ')}. Correct or set them. For a shell variable, write $NAME without braces`,
    ),
  );
}

/**
 * Starts a task's process on a client by running its setup steps (hooks) and its driver, or reattaches to the process
 * after an agent restart.
 */
export class TaskLaunch {
  readonly attachment = new Attachment();
  readonly #deps: TaskLaunchDependencies;
  readonly #hooks: HookRunner;
  /** Set once the prestart hooks have begun, even if no process was started. */
  #preparedFor: TaskDriver | undefined;

  constructor(deps: TaskLaunchDependencies) {
    this.#deps = deps;
    this.#hooks = new HookRunner(deps.hooks);
  }

  /** @throws AppError from a hook or the driver; `canceled` if the task was stopped meanwhile */
  async start(): Promise<void> {
    const { taskName, process, random, alloc } = this.#deps;
    const { task } = taskDefinition(alloc(), taskName);
    const context = task && this.#context(findDriver(this.#deps, task.Driver));
    if (!context) throw new AppError('invalid', `task "${taskName}" is not part of its job`);
    this.#preparedFor = context.driver;
    const setup = await this.#hooks.prestart(context);
    const stop = stopParameters(task, this.#deps.maxKillTimeoutMs);
    const request = { ...startRequest(context, setup, random), stop };
    const { signal, emit } = context;
    signal.throwIfAborted();
    const report: StartContext['report'] = (text, details) => emit(taskEvents.driver(text, details));
    if (context.first) reportUnsetVariables(context, setup);
    const beforeProcess = async (cgroup: string | undefined): Promise<void> => {
      for (const hook of this.#deps.hooks) await hook.beforeProcess?.(context, setup, cgroup);
    };
    const isConfined = Boolean(context.job.ConfinedAs);
    const attach: StartContext['attach'] = (streams) =>
      this.attachment.offer(streams, { clock: this.#deps.clock, signal, report });
    const start = (): Promise<void> =>
      process.start(context.driver, {
        request,
        setup,
        jobEnv: setup.network ? ownEnv(context) : undefined,
        context: { signal, report, beforeProcess, isConfined, attach },
      });
    // A new task is better placed elsewhere. One that ran here must not use up its restarts while its daemon is away.
    if (context.first) return await start();
    const onWait = (message: string): void => report(`Waiting to restart the task: ${message}`);
    await retryWhileDaemonIsDown(start, { clock: this.#deps.clock, signal, onWait });
  }

  /**
   * Returns why the client would refuse to start the running process now, or undefined if it would not.
   * `withoutHostAccess` ignores the driver's settings that give tasks access to the host.
   */
  denial(options: { readonly withoutHostAccess: boolean }): string | undefined {
    const { process, hooks, random, redactor } = this.#deps;
    if (!process.attached || !process.record) return undefined;
    const { driver: name, setup = emptyTaskSetup } = process.record;
    try {
      // Not the process's own driver, which a reload may have replaced.
      const context = this.#context(findDriver(this.#deps, name));
      if (!context) return undefined;
      for (const hook of hooks) hook.checkAllowed?.(context, setup);
      context.driver.checkAllowed?.(startRequest(context, setup, random), options);
      return undefined;
    } catch (error) {
      return redactor.text(AppError.from(error).message);
    }
  }

  /** Returns how to run a `post_start` or `pre_stop` command. Variables are replaced as in the task's own `args`. */
  execOf({ Command, Args, Env, User = '', WorkDir = '', Privileged = false }: TaskCommand): ExecCommand {
    const { process, node, region } = this.#deps;
    const { replaceConfig } = taskEnv(process.setup?.env ?? {}, { node: node(), region });
    return {
      command: replaceConfig([Command, ...(Args ?? [])]),
      addedEnv: replaceConfig(Env ?? {}),
      ...((User || WorkDir || Privileged) && {
        container: { user: User, workDir: WorkDir, isPrivileged: Privileged },
      }),
    };
  }

  /** Returns the task's driver if it is usable and can download ahead of a start. */
  prefetchingDriver(): TaskDriver | undefined {
    const { task } = taskDefinition(this.#deps.alloc(), this.#deps.taskName);
    try {
      const driver = task && findDriver(this.#deps, task.Driver);
      return driver?.prefetch ? driver : undefined;
    } catch {
      // The start reports it.
      return undefined;
    }
  }

  /** Has the driver download what the task needs, before any hook has run. */
  async prefetch(signal: AbortSignal): Promise<void> {
    const driver = this.prefetchingDriver();
    const context = driver && this.#context(driver);
    if (!context) return;
    const request = startRequest(context, { ...emptyTaskSetup, env: ownEnv(context) }, this.#deps.random);
    const report: StartContext['report'] = (text, details) => context.emit(taskEvents.driver(text, details));
    await driver.prefetch?.(request, { signal, report });
  }

  /**
   * Recovers the process that a previous agent started, or its exit result. Returns true if it is still running.
   * @throws AppError if neither exists
   */
  async recover(driverName: string, knownSetup: TaskSetup | undefined): Promise<boolean> {
    const { taskName, allocDir, process, driverAllowed } = this.#deps;
    if (!driverAllowed(driverName)) await this.#killDenied(driverName);
    const driver = findDriver(this.#deps, driverName);
    const setup = knownSetup ?? (await this.#oldSetup(driver));
    const context = this.#context(driver);
    if (context && setup) context.redact(addedValues(context, setup.env));
    const jobEnv = context && setup?.network ? ownEnv(context) : undefined;
    return await process.recover(driver, { paths: allocDir.taskPaths(taskName), setup, jobEnv });
  }

  /** Kills leftover processes for which there is no handle. */
  async reap(): Promise<void> {
    const { taskName, allocDir, log, machine, reap } = this.#deps;
    await reap(allocDir.taskPaths(taskName).stateDir).catch((error: unknown) => {
      log.error('leftover processes of the task could not be killed', { error });
      machine.publish(mayStillRun(error));
    });
  }

  /** Starts the hooks that run alongside the process. */
  startRunningHooks(run: Omit<TaskRun, 'setup'>): void {
    const { driver, setup } = this.#deps.process;
    const context = driver && this.#context(driver);
    const reportListeners = (ports: readonly string[]): void => this.#deps.machine.publishListeners(ports);
    if (context && setup) this.#hooks.processRuns(context, { ...run, setup, reportListeners });
  }

  processEnded(): void {
    this.#hooks.processEnded();
  }

  /** Runs the stop hooks of a task that will not run again. */
  async finish(): Promise<void> {
    const { driver = this.#preparedFor } = this.#deps.process;
    const context = driver && this.#context(driver);
    if (context) await this.#hooks.stop(context);
  }

  /** Kills the recorded process of a driver that is now denied. `reap` does not find containers. */
  async #killDenied(driverName: string): Promise<void> {
    const { taskName, allocDir, process, drivers, log, machine } = this.#deps;
    const of = { paths: allocDir.taskPaths(taskName), setup: undefined };
    try {
      await process.recover(drivers.get(driverName), of);
      await process.clear();
    } catch (error) {
      if (AppError.from(error).code === 'not-found') return;
      log.warn('task of a denied driver could not be killed', { error });
      machine.publish(mayStillRun(error));
    }
  }

  /** Reconstructs the setup for a record that lacks it. Returns undefined if that is not possible. */
  async #oldSetup(driver: TaskDriver): Promise<TaskSetup | undefined> {
    const context = this.#context(driver);
    try {
      return context && (await setupFromJob(context));
    } catch (error) {
      this.#deps.log.warn('the setup of the task could not be reconstructed', { error });
      return undefined;
    }
  }

  /** Returns undefined if the job no longer contains the task. */
  #context(driver: TaskDriver): TaskContext | undefined {
    const { taskName, region, node, allocDir, log, machine, requests } = this.#deps;
    const alloc = this.#deps.alloc();
    const { task, job, group } = taskDefinition(alloc, taskName);
    if (!task || !job || !group) return undefined;
    return {
      task,
      job,
      group,
      driver,
      alloc,
      node: node(),
      region,
      allocDir,
      paths: allocDir.taskPaths(taskName),
      log,
      signal: requests.signal,
      emit: (event) => machine.publish(event),
      redact: (values) => this.#deps.redactor.add(values),
      first: !machine.hasStarted,
    };
  }
}
