// SPDX-License-Identifier: MPL-2.0
// One version of Serai as `serai up` sets it up: with mutual TLS, ACLs, an audit log and a saved context.

import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { normalPriorityCgroup } from '../../../src/supervisor/system/cpu-priority.ts';
import { sendHttpLoad } from '../peer/load.ts';

/** The time that one command or request takes, in milliseconds. */
export interface Cost {
  readonly wallMs: number;
  readonly cpuMs: number;
}

/** The catalog's ports are fixed, so two agents can't both have it. The rate limit is checked but never reached. */
const overrides = 'catalog { enabled = false }\nlimits { rate_per_token = 10000000 }\n';

const job = `job "web" {
  group "web" {
    update { max_parallel = 0 }
    task "web" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["3600"]
      }
    }
  }
}`;

/** An agent with one job, and its own CLI. Start it only inside `runIsolated`, with which it ends. */
export class Installation {
  readonly #program: string;
  readonly #port: number;
  readonly #directory = mkdtempSync(join(tmpdir(), 'cli-start-'));
  readonly #options = {
    cwd: this.#directory,
    env: {
      PATH: process.env['PATH'],
      HOME: this.#directory,
      SERAI_CONTEXT: join(this.#directory, 'context'),
    },
    encoding: 'utf8',
  } as const;

  /** The agent also uses the two ports after `port`. */
  constructor(program: string, port: number) {
    this.#program = program;
    this.#port = port;
  }

  start(): void {
    const data = join(this.#directory, 'data');
    mkdirSync(join(data, 'serai.hcl.d'), { recursive: true });
    writeFileSync(join(data, 'serai.hcl.d/bench.hcl'), overrides);
    const ports = ['http', 'rpc', 'serf'].map((name, at) => `-${name}-port=${this.#port + at}`);
    execFileSync(this.#program, ['up', `-data-dir=${data}`, '-bind=127.0.0.1', ...ports], this.#options);
    execFileSync(this.#program, ['job', 'run', '-'], { ...this.#options, input: job });
    // 0.4.0 has no CPU priority. With it, an agent competes differently with the load generator, which hides its own cost.
    const normal = normalPriorityCgroup(`/proc/${this.#pid}`);
    if (normal) writeFileSync(join(normal, 'cgroup.procs'), String(this.#pid));
  }

  /** Runs a command. Bash times it, because Node does not report the CPU time of a child process. */
  timeCommand(line: string): Cost {
    const script = 'TIMEFORMAT="%R %U %S"; time "$@" 2>&1';
    const { status, stdout, stderr } = spawnSync(
      'bash',
      ['-c', script, 'bash', this.#program, ...line.split(' ')],
      this.#options,
    );
    if (status !== 0) throw new Error(`${this.#program} ${line}: ${stdout}`);
    const [wall = NaN, user = NaN, system = NaN] = stderr.split(' ').map(Number);
    return { wallMs: 1_000 * wall, cpuMs: 1_000 * (user + system) };
  }

  /** Repeats a GET request. The CPU time is the agent's. */
  async timeRequests(path: string, seconds: number): Promise<Cost> {
    const [ca, cert, key] = ['ca', 'cli', 'cli-key'].map((name) => this.#read(`context/${name}.pem`));
    const tls = { secureContext: createSecureContext({ ca, cert, key }) };
    const token = this.#read('context/token').trim();
    const beforeMs = this.#agentCpuMs();
    const { requests, perSecond } = await sendHttpLoad({ port: this.#port, path, seconds, token, tls });
    return { wallMs: 1_000 / perSecond, cpuMs: (this.#agentCpuMs() - beforeMs) / requests };
  }

  /** The first field of schedstat is a thread's time on a CPU, in nanoseconds. */
  #agentCpuMs(): number {
    return globSync(`/proc/${this.#pid}/task/*/schedstat`).reduce(
      (sum, path) => sum + Number.parseInt(readFileSync(path, 'latin1'), 10) / 1e6,
      0,
    );
  }

  get #pid(): number {
    return Number.parseInt(this.#read('data/serai.pid'), 10);
  }

  #read(file: string): string {
    return readFileSync(join(this.#directory, file), 'utf8');
  }
}
