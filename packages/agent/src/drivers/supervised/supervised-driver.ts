// SPDX-License-Identifier: MPL-2.0
// The base of drivers whose tasks are host processes under a supervisor. A subclass only decides which command a task
// runs.

import { dirname, relative } from 'node:path';
import type { TaskResourceUsage } from '@serai/api';
import { AppError, signalNumber } from '#base';
import type { LaunchSpec, SessionSpec, SupervisedTask } from '#supervisor';
import type {
  DriverCapabilities,
  DriverFingerprint,
  ExecSession,
  ExitResult,
  StartContext,
  StartedTask,
  TaskDriver,
  TaskExec,
  TaskStart,
} from '../contract.ts';
import type { DriverDependencies } from '../driver-factory.ts';
import { commandCandidates, findCommand, makeExecutable } from './command-path.ts';
import { ExecSessions } from './exec-sessions.ts';
import { type CpuSample, resourceUsage } from './resource-usage.ts';

/** Sent by `stop` when the task names no signal, as in Nomad. */
const defaultKillSignal = 'SIGINT';
/** TERM for exec sessions with a terminal, unless the task's environment sets it. */
const defaultTerm = 'xterm';
const megabyte = 1024 * 1024;

/**
 * The plugin settings shared by the task drivers that run host processes, such as raw_exec and exec: whether the driver
 * is enabled, and whether it avoids cgroups.
 */
export interface SupervisedOptions {
  readonly enabled: boolean;
  /** Disables the use of cgroups for tracking the task's processes. */
  readonly noCgroups: boolean;
}

/**
 * The command, user and isolation that a task driver chooses for a task's process, which the supervisor process then
 * launches.
 */
export type TaskProcess = Pick<
  LaunchSpec,
  'command' | 'args' | 'workDir' | 'identity' | 'network' | 'container' | 'seccompFilter' | 'view'
> &
  Partial<Pick<LaunchSpec, 'env'>>;
/**
 * The command, user and isolation that a task driver chooses for an `alloc exec` process, which the supervisor process
 * then launches.
 */
export type ExecProcessSpec = Pick<
  SessionSpec,
  'command' | 'workDir' | 'identity' | 'network' | 'cgroupPath' | 'runtime' | 'seccompFilter' | 'view'
>;

/** The running task in which an exec session starts. */
export interface ExecTarget {
  readonly stateDir: string;
  readonly cgroup: string | undefined;
  /** Whether Nomad started the task. */
  readonly isAdopted: boolean;
}

interface RunningTask {
  readonly process: SupervisedTask;
  readonly sessions: ExecSessions;
  /** The directory in which the task was started, which commands in it use too. */
  readonly workDir: string | undefined;
  lastCpu: CpuSample;
}

interface Handle {
  readonly version: 1;
  readonly stateDir: string;
  readonly pid: number;
  readonly startTicks: number;
  /** Missing in the handles of earlier versions. */
  readonly workDir?: string;
}

/**
 * Base class of the task drivers, such as raw_exec and exec, whose tasks are host processes launched by Serai's
 * supervisor process. A subclass decides which command runs and how.
 */
export abstract class SupervisedDriver implements TaskDriver {
  abstract readonly name: string;
  abstract readonly capabilities: DriverCapabilities;
  readonly #options: SupervisedOptions;
  protected readonly deps: DriverDependencies;
  readonly #tasks = new Map<string, RunningTask>();

  constructor(options: SupervisedOptions, deps: DriverDependencies) {
    this.#options = options;
    this.deps = deps;
  }

  abstract parseConfig(config: Readonly<Record<string, unknown>>): unknown;

  /** Returns a task's command and arguments from the result of `parseConfig`. */
  protected abstract commandOf(
    config: unknown,
  ): readonly [string, ...string[]] | Promise<readonly [string, ...string[]]>;

  /** Returns the driver's node attributes. @throws AppError that says what is missing and how to install it */
  protected async detect(): Promise<Readonly<Record<string, string>>> {
    return {};
  }

  /** Prepares the host for the first start. @throws AppError if tasks can't be started */
  protected async prepare(): Promise<void> {
    await this.deps.supervisor.prepare();
  }

  /** Returns the command, working directory, user and network of a task. */
  protected async processOf(task: TaskStart, _cgroup: string): Promise<TaskProcess> {
    const args = await this.commandOf(task.config);
    const [command] = args;
    const where = { ...task.paths, env: task.env };
    await makeExecutable(command.startsWith('/') ? [command] : commandCandidates(command, where), task.paths);
    return {
      command: await findCommand(command, where),
      args,
      workDir: task.paths.taskDir,
      identity: task.user ?? undefined,
      network: task.network?.path,
    };
  }

  /** Returns the command, working directory, user and network of an exec session. `command` is not empty. */
  protected async execProcessOf(request: TaskExec, task: ExecTarget): Promise<ExecProcessSpec> {
    return {
      command: await findCommand(request.command[0] ?? '', { ...request.paths, env: request.env }),
      workDir: request.paths.taskDir,
      identity: request.user ?? undefined,
      network: request.network?.path,
      cgroupPath: task.cgroup,
    };
  }

  /** Removes the driver's resources for a task that is gone. */
  protected async cleanUp(_taskId: string, _stateDir: string): Promise<void> {}

  async fingerprint(): Promise<DriverFingerprint> {
    if (!this.#options.enabled) return { health: 'undetected', description: 'disabled', attributes: {} };
    let found: Readonly<Record<string, string>>;
    try {
      found = await this.detect();
    } catch (error) {
      return { health: 'undetected', description: AppError.from(error).message, attributes: {} };
    }
    try {
      await this.prepare();
    } catch (error) {
      return { health: 'unhealthy', description: AppError.from(error).message, attributes: {} };
    }
    return {
      health: 'healthy',
      description: 'Healthy',
      attributes: {
        [`driver.${this.name}`]: '1',
        ...(this.#options.noCgroups && { [`driver.${this.name}.no_cgroups`]: 'true' }),
        ...found,
      },
    };
  }

  checkAllowed(_task: TaskStart, _options: { readonly withoutHostAccess: boolean }): void {
    this.#checkEnabled();
  }

  async start(task: TaskStart, context?: StartContext): Promise<StartedTask> {
    this.#checkEnabled();
    if (this.#tasks.has(task.id)) throw new AppError('conflict', `task ${task.id} was already started`);
    const name = cgroupName(task.id);
    const program = await this.processOf(task, name);
    const allocDir = dirname(task.paths.sharedDir);
    const process = await this.deps.supervisor.launch({
      stateDir: task.paths.stateDir,
      label: task.id,
      env: { ...accountEnv(task.user), ...task.env },
      ...program,
      logs: task.logs.Disabled
        ? undefined
        : {
            root: allocDir,
            path: relative(allocDir, task.paths.logDir),
            name: task.taskName,
            maxFiles: task.logs.MaxFiles,
            maxFileBytes: task.logs.MaxFileSizeMB * megabyte,
          },
      cgroup: this.#options.noCgroups ? undefined : name,
      beforeProcess: context?.beforeProcess,
      cpuShares: task.resources.Cpu.CpuShares,
      stop: task.stop && supervisorStop(task.stop),
    });
    this.#add(task.id, process, program.workDir);
    const { record } = process.identity;
    const handle: Handle = {
      version: 1,
      stateDir: task.paths.stateDir,
      pid: record.pid,
      startTicks: record.startTicks,
      workDir: program.workDir,
    };
    return { handle };
  }

  async recover({ id, paths }: Pick<TaskStart, 'id' | 'paths'>, handle: unknown): Promise<boolean> {
    const { pid, startTicks, workDir } = readHandle(handle);
    const known = this.#tasks.get(id);
    if (known) return known.process.isRunning();
    const process = await this.deps.supervisor.attach(paths.stateDir);
    const { record } = process.identity;
    if (record.pid !== pid || record.startTicks !== startTicks) {
      process.release();
      throw new AppError('not-found', `task ${id} is gone: another one runs in its place`);
    }
    if (await process.isLost()) {
      process.release();
      throw new AppError('not-found', 'it is not running on this host, and its exit was not recorded');
    }
    if (!this.#options.enabled) {
      // A task of a driver that is now disabled must not keep running, whoever started it.
      await process.kill();
      process.release();
      this.#checkEnabled();
    }
    this.#add(id, process, workDir);
    // The CPU time from before the recovery must not count toward the next sample.
    await this.stats(id);
    return process.isRunning();
  }

  async wait(taskId: string, signal: AbortSignal): Promise<ExitResult> {
    const end = await this.#get(taskId).process.wait(signal);
    if (end.droppedLogBytes > 0)
      this.deps.log.warn('output of a task was lost', { task: taskId, bytes: end.droppedLogBytes });
    return {
      exitCode: end.exitCode,
      signal: end.signal,
      oomKilled: end.oomKills > 0 && end.exitCode !== 0,
      ...(end.error === undefined ? {} : { error: end.error }),
    };
  }

  async stop(taskId: string, options: { signal: string; timeoutMs: number }): Promise<void> {
    await this.#get(taskId).process.stop(supervisorStop(options));
  }

  async signal(taskId: string, signal: string): Promise<void> {
    await this.#get(taskId).process.signal(signalNumber(signal));
  }

  async stats(taskId: string): Promise<TaskResourceUsage> {
    const task = this.#get(taskId);
    const tree = await task.process.usage();
    const hasLimits = this.capabilities.fsIsolation !== 'none' && tree.processes.length > 0;
    const limits = hasLimits ? await task.process.cgroupUsage() : undefined;
    const now = { atMs: this.deps.clock.monotonicMs(), nowNs: this.deps.clock.nowNs() };
    const { usage, sample } = resourceUsage(tree, {
      ...now,
      last: task.lastCpu,
      coreMhz: this.deps.coreMhz,
      limits,
    });
    task.lastCpu = sample;
    return usage;
  }

  async freezer(taskId: string): Promise<string | undefined> {
    return await this.#get(taskId).process.freezer();
  }

  async exec(taskId: string, request: TaskExec): Promise<ExecSession> {
    this.#checkEnabled();
    const { process, sessions, workDir } = this.#get(taskId);
    if (!process.isRunning()) throw new AppError('not-found', 'the task is not running');
    const [command = ''] = request.command;
    if (command === '') throw new AppError('invalid', 'command must not be empty');
    const { stateDir, record } = process.identity;
    const session = await this.deps.supervisor.open({
      label: `${taskId} exec`,
      args: request.command,
      env: {
        ...accountEnv(request.user),
        ...(request.terminal ? { TERM: defaultTerm } : {}),
        ...request.env,
      },
      ...(await this.execProcessOf(request, {
        stateDir,
        cgroup: record.cgroup,
        isAdopted: record.adopted === true,
      })),
      ...(workDir === undefined ? {} : { workDir }),
      terminal: request.terminal,
    });
    return sessions.add(session);
  }

  async destroy(taskId: string): Promise<void> {
    const task = this.#tasks.get(taskId);
    if (!task) return;
    task.sessions.killAll();
    await task.process.kill();
    await this.deps.supervisor.forget(task.process);
    await this.cleanUp(taskId, task.process.identity.stateDir);
    this.#tasks.delete(taskId);
  }

  async close(): Promise<void> {
    for (const { process } of this.#tasks.values()) process.release();
    this.#tasks.clear();
  }

  #add(taskId: string, process: SupervisedTask, workDir: string | undefined): void {
    const lastCpu = { atMs: this.deps.clock.monotonicMs(), userMs: 0, systemMs: 0, byPid: new Map() };
    this.#tasks.set(taskId, { process, sessions: new ExecSessions(process), workDir, lastCpu });
  }

  #get(taskId: string): RunningTask {
    const task = this.#tasks.get(taskId);
    if (!task) throw new AppError('not-found', `driver ${this.name} does not know task ${taskId}`);
    return task;
  }

  #checkEnabled(): void {
    if (!this.#options.enabled)
      throw new AppError(
        'denied',
        `driver ${this.name} is disabled on this client: enable it with plugin "${this.name}" { config { enabled = true } }`,
      );
  }
}

/** Returns the directory name of a task's cgroup. A long ID keeps its end, which makes it unique. */
export function cgroupName(taskId: string): string {
  return `task-${taskId.replace(/[^A-Za-z0-9._-]/g, '_').slice(-180)}`;
}

function supervisorStop({
  signal,
  timeoutMs,
}: NonNullable<TaskStart['stop']>): NonNullable<LaunchSpec['stop']> {
  return { signal: signalNumber(signal || defaultKillSignal), timeoutMs };
}

function readHandle(handle: unknown): Handle {
  if (typeof handle === 'object' && handle !== null && 'stateDir' in handle && 'version' in handle) {
    const known = handle as Handle;
    if (known.version === 1 && typeof known.stateDir === 'string') return known;
  }
  throw new AppError('not-found', 'the task has no valid handle to reattach to');
}

/** The variables that describe the account that a process runs as. The task's own variables take precedence. */
export function accountEnv(user: TaskStart['user'] | undefined): Record<string, string> {
  return user ? { HOME: user.home, USER: user.name, LOGNAME: user.name } : {};
}
