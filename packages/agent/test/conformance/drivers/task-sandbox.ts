// SPDX-License-Identifier: MPL-2.0
// Provides the task directories for one test, and ensures that no task process outlives the test, even if it fails.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { AllocatedTaskResources, LogConfig, make, zero } from '@serai/api';
import { nullLogger, systemClock } from '#base';
import { emptyTaskSetup, type TaskDriver, type TaskStart } from '#drivers';
import { detectCgroups, Supervisor, type SupervisorOptions } from '#supervisor';

export type TaskOverrides = Partial<Omit<TaskStart, 'config' | 'logs'>> & {
  readonly config: Readonly<Record<string, unknown>>;
  readonly logs?: Partial<LogConfig>;
};

export class TaskSandbox {
  readonly base: string;
  readonly allocId = randomUUID();
  readonly allocDir: string;
  readonly logDir: string;
  readonly #supervisors: Supervisor[] = [];
  #tasks = 0;

  constructor(t: TestContext, options: { base?: string } = {}) {
    this.base = options.base ?? mkdtempSync(join(tmpdir(), 'serai-task-'));
    this.allocDir = join(this.base, 'alloc', this.allocId);
    this.logDir = join(this.allocDir, 'alloc', 'logs');
    mkdirSync(this.logDir, { recursive: true });
    t.after(() => this.#cleanUp());
  }

  supervisor(options: Partial<SupervisorOptions> = {}): Supervisor {
    const supervisor = new Supervisor(
      { cacheDir: join(this.base, 'cache'), ...options },
      { clock: systemClock, log: nullLogger },
    );
    this.#supervisors.push(supervisor);
    return supervisor;
  }

  /** Builds a start request as the client would. */
  task(driver: TaskDriver, overrides: TaskOverrides): TaskStart {
    const taskName = overrides.taskName ?? 'web';
    const taskDir = join(this.allocDir, taskName);
    const stateDir = join(this.base, 'state', `${this.#tasks++}`);
    const paths = {
      sharedDir: join(this.allocDir, 'alloc'),
      taskDir,
      localDir: join(taskDir, 'local'),
      secretsDir: join(taskDir, 'secrets'),
      logDir: this.logDir,
      stateDir,
    };
    for (const path of [paths.localDir, paths.secretsDir, stateDir]) mkdirSync(path, { recursive: true });
    return {
      id: `${this.allocId}/${taskName}/${this.#tasks.toString(16).padStart(8, '0')}`,
      allocId: this.allocId,
      taskName,
      jobName: 'example',
      owner: { jobId: 'example', namespace: 'default', groupName: 'web', nodeId: 'node-1', nodeName: 'box' },
      siblings: 0,
      userName: '',
      ports: [],
      dns: null,
      ...emptyTaskSetup,
      paths,
      resources: zero(AllocatedTaskResources),
      ...overrides,
      config: driver.parseConfig(overrides.config),
      logs: make(LogConfig, { MaxFiles: 10, MaxFileSizeMB: 10, Disabled: false, ...overrides.logs }),
    };
  }

  /** Returns the contents of all of a stream's log files, in order. */
  output(kind: 'stdout' | 'stderr' = 'stdout', taskName = 'web'): Buffer {
    return Buffer.concat(this.logFiles(kind, taskName).map((name) => readFileSync(join(this.logDir, name))));
  }

  logFiles(kind: 'stdout' | 'stderr' = 'stdout', taskName = 'web'): string[] {
    const prefix = `${taskName}.${kind}.`;
    return readdirSync(this.logDir)
      .filter((name) => name.startsWith(prefix))
      .sort((a, b) => Number(a.slice(prefix.length)) - Number(b.slice(prefix.length)));
  }

  /** Returns the PIDs of this test's supervisors that are still running. */
  supervisorsLeft(): number[] {
    return processes().filter((pid) => read(`/proc/${pid}/cmdline`).includes(this.allocId));
  }

  async #cleanUp(): Promise<void> {
    const supervisor = this.supervisor();
    const stateRoot = join(this.base, 'state');
    for (const name of readDir(stateRoot)) {
      const task = await supervisor.attach(join(stateRoot, name)).catch(() => undefined);
      await task?.kill();
      await task?.wait();
      task?.release();
    }
    // Supervisors exit by themselves once they have reported their task's exit status.
    await eventually('every supervisor ends', () => this.supervisorsLeft().length === 0).finally(() => {
      for (const pid of this.supervisorsLeft()) process.kill(pid, 'SIGKILL');
    });
    const { root = '', legacy } = await detectCgroups();
    const cgroups = [root, ...(legacy?.values() ?? [])].flatMap((parent) =>
      readDir(parent).filter((name) => name.includes(this.allocId)),
    );
    rmSync(this.base, { recursive: true, force: true, maxRetries: 10 });
    assert.deepEqual(cgroups, [], 'cgroups left behind');
  }
}

/** Returns the processes whose command line contains `text`. Used to find markers in the arguments of test tasks. */
export function processesWith(text: string): number[] {
  return processes().filter((pid) => read(`/proc/${pid}/cmdline`).replaceAll('\0', ' ').includes(text));
}

/**
 * Waits for another process to satisfy a condition. The timeout of two minutes is long enough to expire only on a real
 * failure.
 */
export async function eventually<T>(what: string, probe: () => T | undefined | false): Promise<T> {
  const deadline = systemClock.monotonicMs() + 120_000;
  for (;;) {
    const result = probe();
    if (result !== undefined && result !== false) return result;
    if (systemClock.monotonicMs() > deadline) throw new Error(`never happened: ${what}`);
    await systemClock.sleep(5);
  }
}

function processes(): number[] {
  return readDir('/proc')
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .map(Number);
}

function readDir(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
