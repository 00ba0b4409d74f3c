// SPDX-License-Identifier: MPL-2.0
// The mock_driver: simulated tasks without processes, for testing the layers above drivers.

import { dirname, join, relative } from 'node:path';
import { CpuStats, MemoryStats, make, ResourceUsage, TaskResourceUsage } from '@serai/api';
import { AppError, type Clock, type Logger, SafeDir, signalNumber } from '#base';
import {
  boolField,
  type MockConfig,
  mockTaskSchema,
  parseDriverConfig,
  parseTaskConfig,
  stringField,
} from '#model';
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
} from '../contract.ts';
import type { DriverFactory } from '../driver-factory.ts';
import { checkExecCommand, MockExec } from './mock-exec.ts';
import { type MockOutput, MockTask } from './mock-task.ts';

const name = 'mock_driver';
const defaultKillSignal = 'SIGINT';

/** The plugin settings of the mock task driver: whether it is enabled, and which file system isolation it reports. */
export interface MockDriverOptions {
  readonly enabled: boolean;
  readonly fsIsolation: DriverCapabilities['fsIsolation'];
}

/** The clock and logger of the mock task driver, which simulates tasks for tests. */
export interface MockDriverDependencies {
  readonly clock: Clock;
  readonly log: Logger;
}

interface Handle {
  readonly version: 1;
  readonly config: MockConfig;
  readonly endsAtMs: number;
}

/** The task driver for tests. Its tasks are timers rather than processes. */
export class MockDriver implements TaskDriver {
  readonly name = name;
  readonly capabilities: DriverCapabilities;
  readonly #options: MockDriverOptions;
  readonly #deps: MockDriverDependencies;
  readonly #tasks = new Map<string, MockTask>();
  /** The last write of each task's output, by task ID. */
  readonly #writes = new Map<string, Promise<void>>();

  constructor(options: MockDriverOptions, deps: MockDriverDependencies) {
    this.#options = options;
    this.#deps = deps;
    this.capabilities = {
      sendSignals: true,
      exec: true,
      fsIsolation: options.fsIsolation,
      mounts: true,
      networks: true,
    };
  }

  parseConfig(config: Readonly<Record<string, unknown>>): MockConfig {
    return parseTaskConfig(mockTaskSchema, config);
  }

  fingerprint(): Promise<DriverFingerprint> {
    return Promise.resolve(
      this.#options.enabled
        ? { health: 'healthy', description: 'Healthy', attributes: { 'driver.mock_driver': '1' } }
        : { health: 'undetected', description: 'disabled', attributes: {} },
    );
  }

  async start(task: TaskStart): Promise<StartedTask> {
    if (!this.#options.enabled) throw new AppError('denied', `driver ${name} is disabled on this client`);
    if (this.#tasks.has(task.id)) throw new AppError('conflict', `task ${task.id} was already started`);
    const { clock } = this.#deps;
    const config = task.config as MockConfig;
    if (config.start_block_for > 0) await clock.sleep(config.start_block_for);
    if (config.start_error !== '')
      throw new AppError(config.start_error_recoverable ? 'unavailable' : 'invalid', config.start_error);
    const endsAtMs = clock.nowMs() + config.run_for;
    const mock = new MockTask(config, { clock, endsAtMs });
    this.#tasks.set(task.id, mock);
    mock.run(this.#outputOf(task));
    const handle: Handle = { version: 1, config, endsAtMs };
    return { handle };
  }

  recover({ id: taskId }: Pick<TaskStart, 'id'>, handle: unknown): Promise<boolean> {
    if (this.#tasks.has(taskId)) return Promise.resolve(true);
    if (!isHandle(handle))
      return Promise.reject(new AppError('not-found', 'the task has no valid handle to reattach to'));
    const mock = new MockTask(handle.config, { clock: this.#deps.clock, endsAtMs: handle.endsAtMs });
    this.#tasks.set(taskId, mock);
    mock.run(undefined);
    return Promise.resolve(true);
  }

  async wait(taskId: string, signal: AbortSignal): Promise<ExitResult> {
    const exit = await this.#get(taskId).wait(signal);
    await this.#writes.get(taskId);
    return exit;
  }

  async stop(taskId: string, options: { signal: string; timeoutMs: number }): Promise<void> {
    const signal = signalNumber(options.signal === '' ? defaultKillSignal : options.signal);
    await this.#get(taskId).stop(signal, options.timeoutMs);
  }

  async signal(taskId: string, signal: string): Promise<void> {
    signalNumber(signal);
    const task = this.#get(taskId);
    if (!task.running) throw new AppError('not-found', 'the task is not running');
    if (task.config.signal_error !== '') throw new AppError('internal', task.config.signal_error);
  }

  async stats(taskId: string): Promise<TaskResourceUsage> {
    this.#get(taskId);
    const usage = make(ResourceUsage, { MemoryStats: make(MemoryStats, {}), CpuStats: make(CpuStats, {}) });
    return make(TaskResourceUsage, { ResourceUsage: usage, Timestamp: this.#deps.clock.nowNs() });
  }

  async network(taskId: string): Promise<DriverNetwork | string> {
    const { driver_ip: address, driver_advertise: advertised, driver_port_map } = this.#get(taskId).config;
    if (address === '') return 'it has no "driver_ip"';
    const [label = '', port = ''] = driver_port_map.split(':');
    return { address, advertised, ports: port === '' ? {} : { [label]: Number(port) } };
  }

  async exec(taskId: string, request: TaskExec): Promise<ExecSession> {
    const task = this.#get(taskId);
    if (!task.running) throw new AppError('not-found', 'the task is not running');
    checkExecCommand(request.command);
    const session = new MockExec(task.config.exec_command, this.#deps.clock);
    if (request.terminal) session.resize(request.terminal);
    task.wait().then(
      () => session.kill(),
      () => {},
    );
    return session;
  }

  destroy(taskId: string): Promise<void> {
    this.#tasks.get(taskId)?.kill();
    this.#tasks.delete(taskId);
    this.#writes.delete(taskId);
    return Promise.resolve();
  }

  #get(taskId: string): MockTask {
    const task = this.#tasks.get(taskId);
    if (!task) throw new AppError('not-found', `driver ${name} does not know task ${taskId}`);
    return task;
  }

  /** Appends output to the task's first log files in order, without rotation. */
  #outputOf(task: TaskStart): MockOutput | undefined {
    if (task.logs.Disabled) return undefined;
    const allocDir = dirname(task.paths.sharedDir);
    const files = new SafeDir(allocDir);
    const logDir = relative(allocDir, task.paths.logDir);
    let last = Promise.resolve();
    return (stream, text) => {
      const path = join(logDir, `${task.taskName}.${stream}.0`);
      last = last
        .then(async () => {
          await using file = await files.openWrite(path, { how: 'append' });
          await file.write(text);
        })
        .catch((error: unknown) =>
          this.#deps.log.warn('output of a mock task was lost', { task: task.id, error }),
        );
      this.#writes.set(task.id, last);
    };
  }
}

/** Creates the mock driver. */
export const mockDriver: DriverFactory = (config, deps) => {
  const fields = { enabled: boolField(), fs_isolation: stringField() };
  const { enabled, fs_isolation } = parseDriverConfig(`config of plugin ${name}`, fields, config);
  return new MockDriver({ enabled, fsIsolation: readIsolation(fs_isolation) }, deps);
};

function isHandle(handle: unknown): handle is Handle {
  return (
    typeof handle === 'object' &&
    handle !== null &&
    'version' in handle &&
    handle.version === 1 &&
    'config' in handle
  );
}

/** Parses the mock driver's `fs_isolation` plugin setting. */
function readIsolation(value: string): DriverCapabilities['fsIsolation'] {
  if (value === '' || value === 'none') return 'none';
  if (value === 'chroot' || value === 'image') return value;
  throw new AppError(
    'invalid',
    `"fs_isolation" in config of plugin mock_driver must be "none", "chroot" or "image", not ${JSON.stringify(value)}`,
  );
}
