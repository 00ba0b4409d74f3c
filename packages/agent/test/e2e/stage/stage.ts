// SPDX-License-Identifier: MPL-2.0
// Starts agents on separate loopback addresses, so that each test can use the standard ports, and keeps their data in
// one directory. After the test, everything is stopped, and a leftover process fails the test.

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { unmountBelow } from './mounts.ts';
import { endProcessesOf } from './processes.ts';
import { eventually, type Result, Running, type RunOptions, runProgram, waitTimeoutMs } from './program.ts';

export const jobs = fileURLToPath(new URL('../jobs/', import.meta.url));

export interface AgentSetup {
  /** Name of the agent's data directory and log. */
  readonly name?: string;
  /** A 127.x.y.z address that is different for each agent in a test. */
  readonly address?: string;
  /** Additional configuration. */
  readonly hcl?: string;
  /** Flags before `-config`. Default: -dev. */
  readonly flags?: readonly string[];
  /** Timeout for the agent's API to respond, in milliseconds. */
  readonly startMs?: number;
}

export class TestAgent {
  readonly address: string;
  readonly running: Running;
  /** Time from the process's start until its API responded, in milliseconds. */
  readonly answeredMs: number;
  readonly #stage: Stage;

  constructor(stage: Stage, of: { address: string; running: Running; answeredMs: number }) {
    this.#stage = stage;
    this.address = of.address;
    this.running = of.running;
    this.answeredMs = of.answeredMs;
  }

  get env(): Record<string, string> {
    return { NOMAD_ADDR: `http://${this.address}:4646` };
  }

  /** Runs a command against this agent. */
  serai(line: string | readonly string[], options: Partial<RunOptions> = {}): Promise<Result> {
    const args = typeof line === 'string' ? line.split(' ') : line;
    return runProgram(args, { cwd: this.#stage.directory, ...options, env: { ...this.env, ...options.env } });
  }

  /** Runs a command that must succeed, and returns its stdout. */
  async ok(line: string | readonly string[], options: Partial<RunOptions> = {}): Promise<string> {
    const result = await this.serai(line, options);
    assert.equal(result.code, 0, `serai ${String(line)}:\n${result.stdout}${result.stderr}`);
    return result.stdout;
  }

  async json<T>(line: string): Promise<T> {
    return JSON.parse(await this.ok(line)) as T;
  }

  /** Starts a command that runs until it is stopped or the test ends. */
  follow(line: string): Running {
    return this.#stage.start(line.split(' '), this.env);
  }

  async ready(nodes = 1): Promise<void> {
    await eventually(`${nodes} ready nodes`, waitTimeoutMs, async () => {
      const { stdout } = await this.serai('node status');
      return [...stdout.matchAll(/ready$/gm)].length >= nodes ? true : undefined;
    });
  }

  /** Returns a job's allocations, newest first. */
  async allocs(job: string): Promise<readonly AllocFacts[]> {
    const allocs = await this.json<AllocFacts[]>(`job allocs -json ${job}`);
    return allocs.sort((a, b) => b.CreateIndex - a.CreateIndex);
  }

  /** Waits for an allocation of the job to have this status, and returns it. */
  async alloc(job: string, status: string, timeoutMs = waitTimeoutMs): Promise<AllocFacts> {
    return eventually(`${job} has a ${status} allocation`, timeoutMs, async () =>
      (await this.allocs(job)).find((alloc) => alloc.ClientStatus === status),
    );
  }
}

export interface AllocFacts {
  readonly ID: string;
  readonly NodeID: string;
  readonly ClientStatus: string;
  readonly DesiredStatus: string;
  readonly CreateIndex: number;
  readonly TaskStates: Readonly<Record<string, { readonly State: string; readonly Restarts: number }>> | null;
}

export class Stage {
  readonly directory: string;
  readonly #running: Running[] = [];

  constructor(t: Pick<TestContext, 'after'>) {
    this.directory = mkdtempSync(join(tmpdir(), 'serai-e2e-'));
    // Confined tasks reach their directories by path.
    chmodSync(this.directory, 0o711);
    t.after(() => this.#close());
  }

  /** Returns a free loopback address. All of 127.0.0.0/8 belongs to this machine. */
  address(): string {
    return `127.${randomInt(1, 255)}.${randomInt(0, 255)}.${randomInt(1, 255)}`;
  }

  file(name: string, content: string | Uint8Array): string {
    const path = join(this.directory, name);
    writeFileSync(path, content);
    return path;
  }

  start(args: readonly string[], env: Readonly<Record<string, string>> = {}): Running {
    const running = new Running(args, { env, cwd: this.directory });
    this.#running.push(running);
    return running;
  }

  /** Starts an agent and resolves when its API responds. */
  async agent(setup: AgentSetup = {}): Promise<TestAgent> {
    const {
      name = 'agent',
      address = this.address(),
      hcl = '',
      flags = ['-dev'],
      startMs = waitTimeoutMs,
    } = setup;
    const data = join(this.directory, name);
    mkdirSync(data, { recursive: true });
    // Without -dev, a loopback address is advertised only if it is configured explicitly.
    const advertise = `advertise {\n  http = "${address}"\n  rpc  = "${address}"\n  serf = "${address}"\n}`;
    const lines = [`name = "${name}"`, `bind_addr = "${address}"`, `data_dir = "${data}"`, advertise, hcl];
    const config = this.file(`${name}.hcl`, `${lines.join('\n')}\n`);
    const start = performance.now();
    const running = this.start(['agent', ...flags, '-config', config]);
    await running.until(/agent started!/, startMs);
    return new TestAgent(this, { address, running, answeredMs: performance.now() - start });
  }

  async #close(): Promise<void> {
    // Stop commands first, because an agent waits for its open connections.
    for (const running of this.#running.reverse()) await running.stop();
    const left = await endProcessesOf(this.directory);
    unmountBelow(this.directory);
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
    assert.deepEqual(
      left.filter(({ pid }) => !this.#expected.has(pid)),
      [],
      'processes were left behind',
    );
  }

  readonly #expected = new Set<number>();

  /** Marks tasks that are expected to outlive their killed agent. They are killed when the test ends. */
  outlives(pids: readonly number[]): void {
    for (const pid of pids) this.#expected.add(pid);
  }
}
