// SPDX-License-Identifier: MPL-2.0
// A real single-server Consul on this machine, without persistent state.

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '#base';
import { freePorts } from '../../../src/testing/free-ports.ts';

export interface ConsulProgramOptions {
  /** Whether to enable ACLs, with a default deny policy. */
  readonly acl?: boolean;
}

const startMs = 30_000;

export class ConsulProgram {
  readonly address: string;
  readonly dnsPort: number;
  /** A token with all permissions, or '' without ACLs. */
  readonly token: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'consul-'));
  readonly #child: ChildProcess;
  readonly #kill = (): void => void this.#child.kill('SIGKILL');

  private constructor(program: string, ports: readonly number[], { acl = false }: ConsulProgramOptions) {
    const [http = 0, dns = 0, server = 0, serfLan = 0, serfWan = 0] = ports;
    this.address = `http://127.0.0.1:${http}`;
    this.dnsPort = dns;
    this.token = acl ? 'aaaaaaaa-0000-0000-0000-000000000001' : '';
    const config = {
      node_name: 'box',
      bind_addr: '127.0.0.1',
      // Keep Consul from contacting its vendor to check for updates.
      disable_update_check: true,
      ports: { http, dns, server, serf_lan: serfLan, serf_wan: serfWan, grpc: -1 },
      ...(acl ? { acl: { enabled: true, default_policy: 'deny', tokens: { master: this.token } } } : {}),
    };
    writeFileSync(join(this.#directory, 'config.json'), JSON.stringify(config));
    this.#child = spawn(program, ['agent', '-dev', `-config-dir=${this.#directory}`], { stdio: 'ignore' });
    // If an earlier `after` hook fails, the one that stops Consul is skipped. The process must exit nevertheless.
    this.#child.unref();
    process.once('exit', this.#kill);
  }

  /** Starts Consul and waits until it is ready. It is stopped with the test. */
  static async start(
    t: { after(end: () => Promise<void>): void },
    program: string,
    options: ConsulProgramOptions = {},
  ): Promise<ConsulProgram> {
    const consul = new ConsulProgram(program, await freePorts(5), options);
    t.after(() => consul.#stop());
    const deadline = systemClock.monotonicMs() + startMs;
    for (;;) {
      // Consul lists its own node once it is the leader and has created its tokens.
      const nodes = await consul.get('catalog/nodes').catch(() => []);
      if (Array.isArray(nodes) && nodes.length > 0) return consul;
      if (systemClock.monotonicMs() > deadline) throw new Error('Consul does not start');
      await systemClock.sleep(100);
    }
  }

  async get(path: string): Promise<unknown> {
    const response = await fetch(`${this.address}/v1/${path}`, { headers: { 'X-Consul-Token': this.token } });
    return await response.json();
  }
  async put(path: string, body: unknown): Promise<unknown> {
    const headers = { 'X-Consul-Token': this.token };
    const response = await fetch(`${this.address}/v1/${path}`, {
      method: 'PUT',
      headers,
      body: JSON.stringify(body),
    });
    return await response.json().catch(() => undefined);
  }

  async #stop(): Promise<void> {
    const ended = new Promise((resolve) => this.#child.once('exit', resolve));
    process.off('exit', this.#kill);
    if (this.#child.exitCode === null) {
      this.#child.ref();
      this.#kill();
      await ended;
    }
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
