// SPDX-License-Identifier: MPL-2.0
// Three real Nomad agents (a server and two clients) with their jobs, next to Serai agents. All listen on loopback, in
// namespaces that are destroyed with the test.

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { appendFileSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../stage/program.ts';
import { cgroupParent } from './apart.ts';

export const seraiProgram = join(import.meta.dirname, '../../../../../../serai');
/** Timeout for any wait, in milliseconds. */
export const waitTimeoutMs = 60_000;
/** Don't inherit the host's environment, which would leak into raw_exec tasks. */
const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root' };

export const serverBlock = 'server {\n  enabled = true\n  bootstrap_expect = 1\n}\n';

/** @param port the server's RPC port */
export const clientBlocks = (port: number, more = ''): string => `client {
  enabled           = true
  network_interface = "lo"
  servers           = ["127.0.0.1:${port}"]
  cgroup_parent     = "${cgroupParent}"
  ${more}
}
plugin "raw_exec" {
  config {
    enabled = true
  }
}
`;

const usualPorts = { http: 4646, rpc: 4647, serf: 4648 } as const;

/** Returns an agent's port: the standard port plus 10,000 per slot. */
export const portOf = (slot: number, protocol: keyof typeof usualPorts): number =>
  slot * 10_000 + usualPorts[protocol];

export interface Alloc {
  readonly ID: string;
  readonly JobID: string;
  readonly JobVersion: number;
  readonly NodeName: string;
  readonly ClientStatus: string;
}

export class NomadCluster {
  readonly directory: string;
  readonly #nomad: string;
  readonly #agents = new Map<string, ChildProcess>();

  constructor(nomad: string, directory: string) {
    this.directory = directory;
    this.#nomad = nomad;
    execFileSync('ip', ['link', 'set', 'lo', 'up']);
    // Make mounts shared, as systemd does.
    execFileSync('mount', ['--make-rshared', '/']);
  }

  /** Writes an agent's configuration file and returns its path. */
  configure(name: string, slot: number, rest: string): string {
    const own = '"127.0.0.1"';
    const path = join(this.directory, `${name}.hcl`);
    writeFileSync(
      path,
      `name = "${name}"
data_dir = "${join(this.directory, name)}"
bind_addr = ${own}
advertise {
  http = ${own}
  rpc  = ${own}
  serf = ${own}
}
ports {
  http = ${portOf(slot, 'http')}
  rpc  = ${portOf(slot, 'rpc')}
  serf = ${portOf(slot, 'serf')}
}
${rest}`,
    );
    return path;
  }

  start(name: string, program: 'nomad' | 'serai', args: readonly string[]): void {
    const file = join(this.directory, `${name}.log`);
    const log = openSync(file, 'a');
    const path = program === 'nomad' ? this.#nomad : seraiProgram;
    // Nomad's executors leave their sockets in the temporary directory when they are killed.
    const own = program === 'nomad' ? { ...env, TMPDIR: this.directory } : env;
    const agent = spawn(path, args, { env: own, stdio: ['ignore', log, log] });
    agent.once('exit', (code, signal) => appendFileSync(file, `it ended: ${signal ?? code}\n`));
    this.#agents.set(name, agent);
  }

  /** Stops an agent. Its tasks keep running. */
  async stop(name: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const agent = this.#agents.get(name);
    const ended = new Promise((resolve) => agent?.once('exit', resolve));
    agent?.kill(signal);
    await ended;
  }

  /** Kills all agents. Their tasks keep running. */
  async end(): Promise<void> {
    const running = [...this.#agents.keys()].filter((name) => !this.hasEnded(name));
    await Promise.all(running.map((name) => this.stop(name, 'SIGKILL')));
  }

  hasEnded(name: string): boolean {
    const agent = this.#agents.get(name);
    return agent?.exitCode !== null || agent.signalCode !== null;
  }

  log(name: string): string {
    return readFileSync(join(this.directory, `${name}.log`), 'utf8');
  }

  run(program: 'nomad' | 'serai', port: number, ...args: string[]): { code: number; output: string } {
    const { status, stdout, stderr } = spawnSync(program === 'nomad' ? this.#nomad : seraiProgram, args, {
      env: { ...env, NOMAD_ADDR: `http://127.0.0.1:${port}` },
      cwd: this.directory,
      encoding: 'utf8',
    });
    return { code: status ?? 1, output: `${stdout}${stderr}` };
  }

  async running(port: number): Promise<readonly Alloc[]> {
    const answer = await fetch(`http://127.0.0.1:${port}/v1/allocations?namespace=*`);
    if (!answer.ok) throw new Error(await answer.text());
    return ((await answer.json()) as Alloc[]).filter(({ ClientStatus }) => ClientStatus === 'running');
  }

  async untilRunning(port: number, count: number): Promise<readonly Alloc[]> {
    return await eventually(`${count} allocations run`, waitTimeoutMs, async () => {
      const running = await this.running(port).catch(() => []);
      return running.length === count ? running : undefined;
    });
  }
}

/** Returns the task processes, identified by their command line. */
export function taskPids(): string[] {
  return readdirSync('/proc').flatMap((pid) => {
    if (!/^\d+$/.test(pid)) return [];
    const command = commandOf(pid);
    return /^(\S*python3 -m http\.server|\/bin\/sleep 10000)/.test(command) ? [`${pid} ${command}`] : [];
  });
}

function commandOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
  } catch {
    return '';
  }
}
