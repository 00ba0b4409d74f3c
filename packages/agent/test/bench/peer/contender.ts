// SPDX-License-Identifier: MPL-2.0
// One of the two programs as an agent that is server and client, with the same configuration, and what it is asked.

import { type ChildProcess, spawn } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { Agent as PlainAgent, request as plainRequest } from 'node:http';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

export interface Certificates {
  readonly ca: string;
  readonly server: { readonly cert: string; readonly key: string };
  readonly user: { readonly cert: string; readonly key: string };
}

/** Longest wait for anything of an agent, in milliseconds. */
const waitTimeoutMs = 120_000;
/** Both refuse more than 100 connections of one address. */
const maxSockets = 50;
/** Between two questions whether something holds, in milliseconds. */
const pollMs = 20;
/** Ticks per second of the times in /proc/<pid>/stat. */
const ticks = 100;

const noCloudMetadata = `client {
  options = { "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean" }
}
`;

export class Contender {
  readonly #directory = mkdtempSync(join(tmpdir(), 'serai-peer-'));
  readonly #process: ChildProcess;
  readonly #tls: Certificates | undefined;
  readonly #sockets: PlainAgent;
  readonly #startedMs = performance.now();

  constructor(program: string, tls?: Certificates) {
    this.#tls = tls;
    this.#sockets = tls
      ? new Agent({ keepAlive: true, maxSockets, ca: tls.ca, ...tls.user })
      : new PlainAgent({ keepAlive: true, maxSockets });
    const file = join(this.#directory, 'agent.hcl');
    writeFileSync(file, noCloudMetadata + (tls ? this.#secured(tls) : ''));
    const flags = ['agent', '-dev', '-bind=127.0.0.1', '-log-level=error', `-config=${file}`];
    this.#process = spawn(program, flags, { stdio: 'ignore' });
  }

  #secured(tls: Certificates): string {
    const write = (name: string, content: string): string => {
      writeFileSync(join(this.#directory, name), content, { mode: 0o600 });
      return join(this.#directory, name);
    };
    return `tls {
  http = true
  verify_https_client = true
  ca_file   = "${write('ca.pem', tls.ca)}"
  cert_file = "${write('cert.pem', tls.server.cert)}"
  key_file  = "${write('key.pem', tls.server.key)}"
}
`;
  }

  /** Milliseconds from its start until a node is ready. */
  async ready(): Promise<number> {
    await this.until('a ready node', async () => {
      const nodes = await this.ask<readonly { readonly Status: string }[]>('GET', '/v1/nodes');
      return nodes.some(({ Status }) => Status === 'ready');
    });
    return performance.now() - this.#startedMs;
  }

  async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    const deadlineMs = performance.now() + waitTimeoutMs;
    while (!(await holds().catch(() => false))) {
      if (performance.now() > deadlineMs) throw new Error(`${what}: not after ${waitTimeoutMs / 1_000} s`);
      await sleep(pollMs);
    }
  }

  ask<T>(method: string, path: string, body?: object): Promise<T> {
    const send = this.#tls ? request : plainRequest;
    return new Promise((resolve, reject) => {
      const sent = send(
        { agent: this.#sockets, host: '127.0.0.1', port: 4646, method, path },
        async (answer) => {
          const content = await text(answer);
          if (answer.statusCode === 200) resolve(JSON.parse(content) as T);
          else reject(new Error(`${method} ${path}: ${answer.statusCode} ${content.slice(0, 200)}`));
        },
      );
      sent.on('error', reject);
      sent.end(body && JSON.stringify(body));
    });
  }

  /** Requests per second, and per second of its processor. `fresh`: a new connection for each. */
  async rate(
    path: string,
    seconds: number,
    fresh = false,
  ): Promise<{ readonly wall: number; readonly cpu: number }> {
    const load = spawn(process.execPath, [fileURLToPath(new URL('../tls/load.ts', import.meta.url))]);
    load.stderr.pipe(process.stderr);
    const { ca, user } = this.#tls ?? {};
    const tls = user ? { ca, ...user } : undefined;
    load.stdin.end(JSON.stringify({ port: 4646, path, connections: 8, seconds, fresh, tls }));
    const before = { cpuS: this.#cpuSeconds(), ms: performance.now() };
    const wall = Number(await text(load.stdout));
    const part = (this.#cpuSeconds() - before.cpuS) / ((performance.now() - before.ms) / 1_000);
    return { wall, cpu: wall / part };
  }

  #cpuSeconds(): number {
    const fields = readFileSync(`/proc/${this.#process.pid}/stat`, 'latin1').split(') ')[1]?.split(' ') ?? [];
    return (Number(fields[11]) + Number(fields[12])) / ticks;
  }

  /**
   * The agent's resident memory, plus the private memory of its helpers: the other processes in this network namespace,
   * except for this one and the tasks. So the pages of a program file count once.
   */
  get memoryMb(): number {
    const network = readlinkSync('/proc/self/ns/net');
    let kilobytes = 0;
    for (const directory of globSync('/proc/[0-9]*')) {
      try {
        if (directory === `/proc/${process.pid}` || readlinkSync(`${directory}/ns/net`) !== network) continue;
        if (readFileSync(`${directory}/comm`, 'latin1') === 'sleep\n') continue;
        const field = directory === `/proc/${this.#process.pid}` ? /^VmRSS:\s+(\d+)/m : /^RssAnon:\s+(\d+)/m;
        kilobytes += Number(field.exec(readFileSync(`${directory}/status`, 'latin1'))?.[1] ?? 0);
      } catch {
        // The process has ended.
      }
    }
    return kilobytes / 1024;
  }

  async stop(): Promise<void> {
    this.#sockets.destroy();
    const ended = new Promise((resolve) => this.#process.once('exit', resolve));
    this.#process.kill('SIGINT');
    await ended;
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
