// SPDX-License-Identifier: MPL-2.0
// Runs the challenge's server from the built binary, as users do, and reads its resource usage from the kernel.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { installPaths } from '#base';
import { managedRequestLimits as limits } from '../../../src/engine/etcd/request-limits.ts';
import { freePorts } from '../../../src/testing/free-ports.ts';
import { challengeJob, type Scale } from './world.ts';

/** Number of jobs that are submitted concurrently. */
const submitters = 4;
/** Ticks per second of the times in /proc/<pid>/stat. */
const ticks = 100;
/** Startup timeout in milliseconds, long enough for a million allocations on disk. */
const startTimeoutMs = 300_000;

export class BenchServer {
  /** A loopback address that no other process listens on. */
  readonly #host = `127.${130 + (process.pid % 40)}.${1 + (process.pid % 200)}.9`;
  readonly rpcAddress = `${this.#host}:4647`;
  readonly #directory = mkdtempSync(`${process.env['SERAI_BENCH_DIR'] ?? process.cwd()}/.bench-c2m-`);
  /** The child processes, starting with the agent. */
  readonly #processes: ChildProcess[] = [];

  static async start({ etcd }: { readonly etcd: boolean }): Promise<BenchServer> {
    const server = new BenchServer();
    server.#startAgent(etcd ? server.#startEtcd(await freePorts(6)) : '');
    try {
      await server.#untilItLeads();
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Kills the agent and restarts it on the same data. Returns the seconds until it is the leader again. */
  async restart(): Promise<number> {
    const agent = this.#processes.shift() as ChildProcess;
    if (agent.kill('SIGKILL')) await once(agent, 'exit');
    const sinceMs = performance.now();
    this.#run(agent.spawnfile, agent.spawnargs.slice(1));
    await this.#untilItLeads();
    return (performance.now() - sinceMs) / 1000;
  }

  async #untilItLeads(): Promise<void> {
    const sinceMs = performance.now();
    while (!(await this.ask('/v1/status/leader').catch(() => false))) {
      const { exitCode, signalCode } = this.#processes[0] as ChildProcess;
      if (exitCode !== null || signalCode !== null) throw new Error('the agent has ended');
      if (performance.now() - sinceMs > startTimeoutMs)
        throw new Error(`no leader after ${startTimeoutMs / 1000} s`);
      await sleep(50);
    }
  }

  #startAgent(state: string): void {
    const file = join(this.#directory, 'agent.hcl');
    const host = JSON.stringify(this.#host);
    writeFileSync(
      file,
      `data_dir = "${this.#directory}/data"
bind_addr = ${host}
log_level = "error"
advertise {\nhttp = ${host}\nrpc = ${host}\nserf = ${host}\n}
telemetry { prometheus_metrics = true }
limits { rpc_max_conns_per_client = 0 }
server {\nenabled = true\nbootstrap_expect = 1\n${state}\n}`,
    );
    this.#run(process.env['SERAI_BENCH_PROGRAM'] ?? installPaths.launcher, ['agent', `-config=${file}`]);
  }

  /** Returns the server's `state` block. */
  #startEtcd(ports: readonly number[]): string {
    const members = [0, 1, 2].map((at) => ({
      name: `m${at}`,
      client: `http://127.0.0.1:${ports[2 * at]}`,
      peer: `http://127.0.0.1:${ports[2 * at + 1]}`,
    }));
    for (const { name, client, peer } of members)
      this.#run('etcd', [
        `--name=${name}`,
        `--data-dir=${this.#directory}/${name}`,
        `--listen-client-urls=${client}`,
        `--advertise-client-urls=${client}`,
        `--listen-peer-urls=${peer}`,
        `--initial-advertise-peer-urls=${peer}`,
        `--initial-cluster=${members.map((each) => `${each.name}=${each.peer}`).join()}`,
        `--max-txn-ops=${limits.operations}`,
        `--max-request-bytes=${limits.bytes}`,
        `--quota-backend-bytes=${8 * 2 ** 30}`,
        '--logger=zap',
        '--log-level=error',
      ]);
    return `state {
engine = "etcd"
endpoints = ${JSON.stringify(members.map(({ client }) => client))}
max_txn_ops = ${limits.operations}
max_request_size = "${limits.bytes / 1024}KiB"
}`;
  }

  #run(program: string, args: readonly string[]): void {
    this.#processes.unshift(spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit'] }));
  }

  /** Submits all jobs of the challenge. */
  async submitJobs(scale: Scale): Promise<void> {
    let next = 0;
    const submit = async (): Promise<void> => {
      while (next < scale.jobs) await this.ask('/v1/jobs', { Job: challengeJob(next++, scale) });
    };
    await Promise.all(Array.from({ length: submitters }, submit));
  }

  /** Sends a GET request, or a PUT request if there is a body. */
  async ask<T>(path: string, body?: object): Promise<T> {
    return JSON.parse((await this.bytes(path, body)).toString()) as T;
  }

  async bytes(path: string, body?: object): Promise<Buffer> {
    const sent = request({ host: this.#host, port: 4646, path, method: body ? 'PUT' : 'GET' });
    const [answer] = await once(sent.end(body && JSON.stringify(body)), 'response');
    const content = Buffer.concat(await answer.toArray());
    if (answer.statusCode !== 200) throw new Error(`${path}: ${answer.statusCode} ${content}`);
    return content;
  }

  get cpuSeconds(): number {
    const fields = this.#told('stat').split(') ')[1]?.split(' ') ?? [];
    return (Number(fields[11]) + Number(fields[12])) / ticks;
  }

  get peakBytes(): number {
    return this.#memory('VmHWM');
  }

  get residentBytes(): number {
    return this.#memory('VmRSS');
  }

  #memory(name: string): number {
    return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(this.#told('status'))?.[1]) * 1024;
  }

  #told(file: string): string {
    return readFileSync(`/proc/${this.#processes[0]?.pid}/${file}`, 'latin1');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#processes) if (child.kill('SIGKILL')) await once(child, 'exit');
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
