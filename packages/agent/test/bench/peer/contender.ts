// SPDX-License-Identifier: MPL-2.0
// Runs Serai or Nomad as one agent that is both server and client, with its state on disk. It needs exclusive use of
// the process and network namespaces of `runIsolated`.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { request as plainRequest } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import { promisify } from 'node:util';
import { sendHttpLoad, sendWrkLoad } from './load.ts';

/** The PEM certificates and keys for an agent's mutual TLS, and for its user. */
export interface Certificates {
  readonly ca: string;
  readonly server: { readonly cert: string; readonly key: string };
  readonly user: { readonly cert: string; readonly key: string };
}

/** The certificates and further configuration of an agent with ACLs and mutual TLS for HTTP and RPC. */
export interface Security {
  readonly certificates: Certificates;
  readonly config: string;
}

/** Longest wait for a condition, in milliseconds. */
const waitTimeoutMs = 120_000;
const port = 4646;

const sharedConfig = `bind_addr = "127.0.0.1"
log_level = "error"
disable_update_check = true
advertise {
  http = "127.0.0.1"
  rpc  = "127.0.0.1"
  serf = "127.0.0.1"
}
server {
  enabled          = true
  bootstrap_expect = 1
}
client {
  network_interface = "lo"
  enabled = true
  servers = ["127.0.0.1:4647"]
  options = { "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean" }
}
consul {
  server_auto_join = false
  client_auto_join = false
  auto_advertise   = false
}
plugin "raw_exec" {
  config {
    enabled = true
  }
}
`;

/** Returns a file of every process in this namespace, by process ID. */
function readProcesses(file: string): Map<number, string> {
  const contents = new Map<number, string>();
  for (const path of globSync(`/proc/[0-9]*/${file}`)) {
    try {
      contents.set(Number(path.split('/')[2]), readFileSync(path, 'latin1'));
    } catch {
      // The process has exited.
    }
  }
  return contents;
}

/** Returns the process IDs of the benchmark's tasks, which all run `sleep`. */
export const taskPids = (): number[] =>
  [...readProcesses('cmdline')]
    .filter(([, command]) => command.startsWith('/bin/sleep\0'))
    .map(([pid]) => pid);

/** An agent of Serai or Nomad under a benchmark, and a client of its HTTP API. */
export class Contender {
  /** The ACL token that requests carry. */
  token = '';
  readonly #program: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'peer-'));
  readonly #foreignPids = new Set(readProcesses('comm').keys());
  readonly #config: string;
  readonly #tls: { readonly secureContext: SecureContext } | undefined;
  /** The variables that connect the program's CLI to this agent. */
  readonly #cliEnv: Readonly<Record<string, string>> = {};
  #process: ChildProcess | undefined;

  constructor(program: string, security?: Security) {
    this.#program = program;
    this.#config = `data_dir = "${this.#directory}/data"\n${sharedConfig}`;
    if (!security) return;
    const { ca, server, user } = security.certificates;
    const caFile = this.#write('ca.pem', ca);
    this.#tls = { secureContext: createSecureContext({ ca, ...user }) };
    this.#cliEnv = {
      NOMAD_ADDR: `https://127.0.0.1:${port}`,
      NOMAD_CACERT: caFile,
      NOMAD_CLIENT_CERT: this.#write('user.pem', user.cert),
      NOMAD_CLIENT_KEY: this.#write('user-key.pem', user.key),
    };
    this.#config += `acl {
  enabled = true
}
tls {
  http                   = true
  rpc                    = true
  verify_https_client    = true
  verify_server_hostname = true
  ca_file                = "${caFile}"
  cert_file              = "${this.#write('cert.pem', server.cert)}"
  key_file               = "${this.#write('key.pem', server.key)}"
}
${security.config}`;
  }

  /** Starts the agent on its existing data, and waits for a ready node. A secured agent's first start bootstraps ACLs. */
  async start(): Promise<void> {
    this.#process = spawn(this.#program, ['agent', `-config=${this.#write('agent.hcl', this.#config)}`], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    await this.until('a ready node', async () => {
      if (this.#tls)
        this.token ||= (await this.ask<{ readonly SecretID: string }>('POST', '/v1/acl/bootstrap')).SecretID;
      const nodes = await this.ask<readonly { readonly Status: string }[]>('GET', '/v1/nodes');
      return nodes.some(({ Status }) => Status === 'ready');
    });
  }

  /** Runs a command of the program's own CLI against this agent. Rejects if it fails. */
  async runCommand(args: readonly string[]): Promise<void> {
    const env = { ...process.env, ...this.#cliEnv, NOMAD_TOKEN: this.token };
    await promisify(execFile)(this.#program, args, { env });
  }

  #write(name: string, content: string): string {
    const path = join(this.#directory, name);
    writeFileSync(path, content, { mode: 0o600 });
    return path;
  }

  /** Polls until a condition holds. Longer waits poll less often, so the error stays at a few percent. */
  async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    const startMs = performance.now();
    for (let cause: unknown; ; ) {
      try {
        if (await holds()) return;
      } catch (error) {
        cause = error;
      }
      const waitedMs = performance.now() - startMs;
      if (waitedMs > waitTimeoutMs || this.#process?.exitCode !== null)
        throw new Error(`gave up waiting for ${what}`, { cause });
      await sleep(2 + waitedMs / 50);
    }
  }

  async ask<T>(method: string, path: string, body?: object): Promise<T> {
    const headers = { 'X-Nomad-Token': this.token };
    const sent = (this.#tls ? tlsRequest : plainRequest)({
      ...this.#tls,
      host: '127.0.0.1',
      port,
      method,
      path,
      headers,
    });
    const [response] = await once(sent.end(body && JSON.stringify(body)), 'response');
    const content = await text(response);
    if (response.statusCode !== 200) throw new Error(`${method} ${path}: ${response.statusCode} ${content}`);
    return JSON.parse(content || 'null') as T;
  }

  /** Measures GET requests per second, and per second of the agent's CPU time. Without TLS, wrk sends them. */
  async rate(path: string, seconds: number): Promise<{ readonly wall: number; readonly cpu: number }> {
    const before = this.cpuSeconds();
    const load = { port, path, seconds };
    const { requests, perSecond } = await (this.#tls
      ? sendHttpLoad({ ...load, token: this.token, tls: this.#tls })
      : sendWrkLoad(load));
    return { wall: perSecond, cpu: requests / (this.cpuSeconds() - before) };
  }

  /** Returns the agent's CPU time. The first field of schedstat is a thread's time on a CPU, in nanoseconds. */
  cpuSeconds(): number {
    return globSync(`/proc/${this.#process?.pid}/task/*/schedstat`).reduce(
      (sum, path) => sum + Number.parseInt(readFileSync(path, 'latin1'), 10) / 1e9,
      0,
    );
  }

  /**
   * The agent's resident memory plus the anonymous memory of its helper processes, so that the pages of a program file
   * count once. The tasks don't count.
   */
  get memoryMb(): number {
    const excluded = new Set([...this.#foreignPids, ...taskPids()]);
    let kilobytes = 0;
    for (const [pid, status] of readProcesses('status')) {
      const field = pid === this.#process?.pid ? /^VmRSS:\s+(\d+)/m : /^RssAnon:\s+(\d+)/m;
      if (!excluded.has(pid)) kilobytes += Number(field.exec(status)?.[1] ?? 0);
    }
    return kilobytes / 1024;
  }

  /** Kills the agent. Its tasks keep running. */
  async kill(): Promise<void> {
    if (this.#process?.kill('SIGKILL')) await once(this.#process, 'exit');
  }
}
