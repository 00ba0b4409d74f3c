// SPDX-License-Identifier: MPL-2.0
// Runs the built binary as both server and client, submits single-task jobs, and waits until they are running.

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const root = join(import.meta.dirname, '../../../../..');

export interface DevAgentOptions {
  /** Additional agent configuration. */
  readonly hcl?: string;
  /** The tasks' driver configuration. Tasks run `sleep` by default. */
  readonly config?: object;
  /** The groups' `network` blocks. */
  readonly networks?: readonly object[];
}

const sleeps = { command: '/bin/sleep', args: ['300'] };

function jobText(
  id: string,
  count: number,
  run: { readonly driver: string; readonly config: object; readonly networks: readonly object[] },
): string {
  const task = {
    Name: 't',
    Driver: run.driver,
    Config: run.config,
    Resources: { CPU: 1, MemoryMB: 32 },
  };
  const group = { Name: 'g', Count: count, Tasks: [task], Networks: run.networks };
  const Datacenters = ['dc1'];
  return JSON.stringify({
    Job: { ID: id, Type: 'service', Datacenters, Update: { MaxParallel: 0 }, TaskGroups: [group] },
  });
}

export class DevAgent {
  /** A loopback address that no other process listens on. */
  readonly host = `127.${90 + (process.pid % 40)}.${1 + (process.pid % 200)}.9`;
  readonly address = `http://${this.host}:4646`;
  readonly #directory = mkdtempSync(join(tmpdir(), 'serai-submit-'));
  readonly dataDir = join(this.#directory, 'data');
  readonly #process: ChildProcess;

  readonly #runs: { readonly config: object; readonly networks: readonly object[] };

  constructor({ hcl = '', config = sleeps, networks = [] }: DevAgentOptions = {}) {
    this.#runs = { config, networks };
    const file = join(this.#directory, 'agent.hcl');
    writeFileSync(file, hcl);
    this.#process = spawn(
      join(root, 'serai'),
      [
        'agent',
        '-dev',
        `-data-dir=${this.dataDir}`,
        `-bind=${this.host}`,
        '-log-level=error',
        `-config=${file}`,
      ],
      { stdio: 'ignore' },
    );
  }

  async ready(): Promise<void> {
    for (let i = 0; i < 300; i++) {
      const nodes = await fetch(`${this.address}/v1/nodes`)
        .then((response) => response.json())
        .catch(() => []);
      if ((nodes as { Status: string }[]).some((node) => node.Status === 'ready')) return;
      await sleep(100);
    }
    throw new Error('no ready node after 30 s');
  }

  /** Submits a job and returns the milliseconds until its allocations are running. Waits with blocking queries. */
  async submit(id: string, driver = 'raw_exec', count = 1): Promise<number> {
    const started = performance.now();
    const answer = await fetch(`${this.address}/v1/jobs`, {
      method: 'PUT',
      body: jobText(id, count, { driver, ...this.#runs }),
    });
    if (!answer.ok) throw new Error(await answer.text());
    let index = '0';
    for (;;) {
      const response = await fetch(`${this.address}/v1/job/${id}/allocations?index=${index}&wait=5s`);
      index = response.headers.get('x-nomad-index') ?? '0';
      const states = ((await response.json()) as { ClientStatus: string }[]).map((each) => each.ClientStatus);
      if (states.filter((state) => state === 'running').length === count) return performance.now() - started;
      if (states.includes('failed')) throw new Error(`job ${id} failed`);
    }
  }

  /** Returns the agent's private dirty memory, in bytes. */
  memoryBytes(): number {
    const text = readFileSync(`/proc/${this.#process.pid}/smaps_rollup`, 'utf8');
    return Number(/^Private_Dirty: +(\d+)/m.exec(text)?.[1]) * 1024;
  }

  async stop(): Promise<void> {
    const ended = new Promise((resolve) => this.#process.once('exit', resolve));
    this.#process.kill('SIGTERM');
    await ended;
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

export function percentile(times: readonly number[], part: number): string {
  const sorted = times.toSorted((a, b) => a - b);
  return (sorted[Math.floor(sorted.length * part)] ?? 0).toFixed(1);
}
