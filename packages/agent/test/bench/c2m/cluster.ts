// SPDX-License-Identifier: MPL-2.0
// Runs the servers of Serai or Nomad from the same configuration, and reads their resource usage from the kernel.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Job } from '@serai/api';
import { installPaths } from '#base';
import type { RpcServers } from './clients.ts';

/** Ticks per second of the times in /proc/<pid>/stat. */
const ticks = 100;
/** Longest wait for a condition in milliseconds, long enough to load a million allocations. */
const waitTimeoutMs = 300_000;

/** Servers with default settings and mutual TLS for RPC, without ACLs. Run Nomad's only inside `runIsolated`. */
export class BenchCluster {
  /** One loopback address per server, which no other process listens on. */
  readonly hosts: readonly string[];
  readonly #program: string;
  /** The working directory of the servers, by which their child processes are found too. */
  readonly #directory = realpathSync(
    mkdtempSync(`${process.env['SERAI_BENCH_DIR'] ?? process.cwd()}/.bench-c2m-`),
  );
  #agents: ChildProcess[] = [];
  /** The hosts whose servers were killed or stopped on purpose. */
  readonly #down = new Set<string>();

  private constructor(program: string, servers: number) {
    this.#program = program;
    const network = `127.${130 + (process.pid % 40)}.${1 + (process.pid % 200)}`;
    this.hosts = Array.from({ length: servers }, (_, at) => `${network}.${9 + at}`);
  }

  /** Resolves when all servers are voters and can sign identities. */
  static async start(program: string, servers: number): Promise<BenchCluster> {
    const cluster = new BenchCluster(program, servers);
    try {
      cluster.#configure();
      cluster.startAgents();
      await cluster.until('all servers', () => cluster.#isFormed());
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  get liveHosts(): string[] {
    return this.hosts.filter((host) => !this.#down.has(host));
  }

  get rpcServers(): RpcServers {
    const read = (name: string): string => readFileSync(join(this.#directory, name), 'utf8');
    return {
      addresses: this.hosts.map((host) => `${host}:4647`),
      tls: {
        ca: read('nomad-agent-ca.pem'),
        cert: read('global-client-nomad.pem'),
        key: read('global-client-nomad-key.pem'),
      },
    };
  }

  #configure(): void {
    const addresses = this.hosts.map((host) => ` -additional-ipaddress=${host}`).join('');
    for (const line of ['tls ca create', `tls cert create -server${addresses}`, 'tls cert create -client'])
      execFileSync(installPaths.launcher, line.split(' '), { cwd: this.#directory, stdio: 'pipe' });
    const peers = `encrypt = "${randomBytes(32).toString('base64')}"
  server_join {
    retry_join     = ${JSON.stringify(this.hosts)}
    retry_interval = "1s"
  }`;
    for (const host of this.hosts)
      writeFileSync(
        join(this.#directory, `${host}.hcl`),
        `name = "server-${host.split('.').at(-1)}"
data_dir = "${this.#directory}/${host}"
bind_addr = "${host}"
log_level = "${process.env['SERAI_BENCH_LOG'] ?? 'error'}"
disable_update_check = true
advertise {
  http = "${host}"
  rpc  = "${host}"
  serf = "${host}"
}
telemetry { prometheus_metrics = true }
# All simulated clients have the same address.
limits { rpc_max_conns_per_client = 0 }
consul {
  server_auto_join = false
  client_auto_join = false
  auto_advertise   = false
}
tls {
  rpc                    = true
  verify_server_hostname = true
  ca_file                = "${this.#directory}/nomad-agent-ca.pem"
  cert_file              = "${this.#directory}/global-server-nomad.pem"
  key_file               = "${this.#directory}/global-server-nomad-key.pem"
}
server {
  enabled          = true
  bootstrap_expect = ${this.hosts.length}
  ${this.hosts.length > 1 ? peers : ''}
}
`,
      );
  }

  async #isFormed(): Promise<boolean> {
    const { Servers } = await this.ask<{ readonly Servers: readonly { readonly Voter: boolean }[] }>(
      '/v1/operator/raft/configuration',
    );
    for (const host of this.hosts)
      if ((await this.ask<readonly unknown[]>('/v1/operator/keyring/keys', { host })).length === 0)
        return false;
    return Servers.filter(({ Voter }) => Voter).length === this.hosts.length;
  }

  /** Starts the servers on their existing data. */
  startAgents(): void {
    this.#down.clear();
    this.#agents = this.hosts.map((host) => {
      const agent = spawn(this.#program, ['agent', `-config=${host}.hcl`], {
        cwd: this.#directory,
        stdio: ['ignore', process.env['SERAI_BENCH_LOG'] ? 'pipe' : 'ignore', 'pipe'],
      });
      for (const input of [agent.stdout, agent.stderr])
        if (input) createInterface({ input }).on('line', (line) => console.error(`${host} ${line}`));
      return agent;
    });
  }

  /** Sends a signal to one server's agent. SIGKILL also goes to its etcd. */
  signal(host: string, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
    if (signal === 'SIGCONT') this.#down.delete(host);
    else this.#down.add(host);
    this.#agentOf(host)?.kill(signal);
    if (signal !== 'SIGKILL') return;
    for (const pid of this.#pids(join(this.#directory, host))) unlessExited(() => process.kill(pid, signal));
  }

  #agentOf(host: string): ChildProcess | undefined {
    return this.#agents[this.hosts.indexOf(host)];
  }

  /** Sends SIGKILL to the servers and their etcd members, and waits until they are gone. */
  async kill(): Promise<void> {
    const exits = this.#agents.filter((agent) => agent.kill('SIGKILL')).map((agent) => once(agent, 'exit'));
    for (let pids = this.#pids(); pids.length > 0; pids = this.#pids()) {
      for (const pid of pids) unlessExited(() => process.kill(pid, 'SIGKILL'));
      await sleep(20);
    }
    await Promise.all(exits);
  }

  /** Polls until a condition holds. An error counts as not yet. */
  async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    const startMs = performance.now();
    for (let cause: unknown; ; ) {
      try {
        if (await holds()) return;
      } catch (error) {
        cause = error;
      }
      const waitedMs = performance.now() - startMs;
      const hasExited = this.liveHosts
        .map((host) => this.#agentOf(host))
        .some((agent) => (agent?.exitCode ?? agent?.signalCode) !== null);
      if (hasExited || waitedMs > waitTimeoutMs) throw new Error(`gave up waiting for ${what}`, { cause });
      await sleep(25 + waitedMs / 100);
    }
  }

  /** Registers a job, and retries while the servers can't take it. */
  async register(Job: Job): Promise<void> {
    await this.until(`the registration of ${Job.ID}`, () =>
      this.ask('/v1/jobs', { body: { Job } }).then(Boolean),
    );
  }

  /** Sends a GET request, or a PUT request if there is a body. The default host is the first live server. */
  async ask<T>(path: string, options: RequestOptions = {}): Promise<T> {
    return JSON.parse((await this.bytes(path, options)).toString()) as T;
  }

  async bytes(path: string, { body, host = this.liveHosts[0] }: RequestOptions = {}): Promise<Buffer> {
    const sent = request({ host, port: 4646, path, method: body ? 'PUT' : 'GET' });
    const [response] = await once(sent.end(body && JSON.stringify(body)), 'response');
    const content = Buffer.concat(await response.toArray());
    if (response.statusCode !== 200) throw new Error(`${path}: ${response.statusCode} ${content}`);
    return content;
  }

  /** The usage of each server and each process that it has started, such as etcd. */
  get usage(): ProcessUsage[] {
    return this.#pids().flatMap((pid) => unlessExited(() => usageOf(pid)) ?? []);
  }

  total(field: Exclude<keyof ProcessUsage, 'name'>): number {
    return this.usage.reduce((sum, each) => sum + each[field], 0);
  }

  #pids(directory = this.#directory): number[] {
    const isOurs = (pid: number): boolean =>
      `${readlinkSync(`/proc/${pid}/cwd`)}/`.startsWith(`${directory}/`);
    return readdirSync('/proc')
      .map(Number)
      .filter((pid) => pid > 0 && unlessExited(() => isOurs(pid)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

interface RequestOptions {
  readonly body?: object;
  readonly host?: string | undefined;
}

interface ProcessUsage {
  readonly name: string;
  readonly cpuSeconds: number;
  readonly residentMb: number;
  readonly fileMb: number;
  readonly peakMb: number;
}

function usageOf(pid: number): ProcessUsage {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  const field = (name: string): string => new RegExp(`^${name}:\\s+(\\S+)`, 'm').exec(status)?.[1] ?? '0';
  const times = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ').at(-1)?.split(' ') ?? [];
  return {
    name: field('Name'),
    cpuSeconds: (Number(times[11]) + Number(times[12])) / ticks,
    residentMb: Math.round(Number(field('VmRSS')) / 1024),
    fileMb: Math.round(Number(field('RssFile')) / 1024),
    peakMb: Math.round(Number(field('VmHWM')) / 1024),
  };
}

/** Returns undefined if the process that `action` refers to has exited. */
function unlessExited<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}
