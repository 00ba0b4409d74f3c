// SPDX-License-Identifier: MPL-2.0
// A real Vault on loopback with its own data directory. It can be sealed, stopped and restarted with its data.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Secret, systemClock, systemRandom } from '#base';
import { VaultClient, type VaultServer } from '#vault';
import { freePorts } from '../../../src/testing/free-ports.ts';
import { eventually, waitTimeoutMs } from './program.ts';

export interface VaultProgramOptions {
  /** PEM files of its certificate and key. If omitted, Vault serves plain HTTP. */
  readonly tls?: { readonly certFile: string; readonly keyFile: string };
}

export class VaultProgram {
  readonly address: string;
  readonly #program: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'vault-'));
  #child: ChildProcess | undefined;
  #unsealKey = '';
  root = new Secret('');

  private constructor(program: string, port: number, { tls }: VaultProgramOptions) {
    this.#program = program;
    this.address = `${tls ? 'https' : 'http'}://127.0.0.1:${port}`;
    const security = tls
      ? `tls_cert_file = "${tls.certFile}"\n tls_key_file = "${tls.keyFile}"`
      : 'tls_disable = 1';
    writeFileSync(
      join(this.#directory, 'vault.hcl'),
      `storage "file" { path = "${this.#directory}/data" }
listener "tcp" {
 address = "127.0.0.1:${port}"
 ${security}
}
disable_mlock = true
`,
    );
  }

  /**
   * Starts Vault, ready for requests with the `root` token and with a kv-v2 engine at `secret/`. It is stopped with the
   * test.
   */
  static async start(
    t: { after(end: () => Promise<void>): void },
    program: string,
    options: VaultProgramOptions = {},
  ): Promise<VaultProgram> {
    const [port = 0] = await freePorts(1);
    const vault = new VaultProgram(program, port, options);
    t.after(async () => {
      await vault.stop();
      rmSync(vault.#directory, { recursive: true, force: true });
    });
    await vault.#run();
    const { data } = await vault.client().call({
      path: 'sys/init',
      body: { secret_shares: 1, secret_threshold: 1 },
    });
    vault.#unsealKey = String((data['keys'] as readonly string[])[0]);
    vault.root = new Secret(String(data['root_token']));
    await vault.unseal();
    await vault.call('sys/mounts/secret', { type: 'kv', options: { version: '2' } });
    return vault;
  }

  get server(): VaultServer {
    return { address: this.address, namespace: '', tls: { serverName: '', skipVerify: true } };
  }

  client(): VaultClient {
    return new VaultClient(this.server, { clock: systemClock, random: systemRandom });
  }

  /** Sends a request with the root token. */
  async call(path: string, body?: object): Promise<Readonly<Record<string, unknown>>> {
    const { data } = await this.client().call({ path, token: this.root, ...(body ? { body } : {}) });
    return data;
  }

  async seal(): Promise<void> {
    await this.call('sys/seal', {});
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  async unseal(): Promise<void> {
    await this.client().call({ path: 'sys/unseal', body: { key: this.#unsealKey } });
    // The node takes a moment to become active.
    await eventually('an active vault', waitTimeoutMs, async () => {
      await this.client().call({ path: 'sys/health' });
      return true;
    });
  }

  async stop(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
  }

  async startAgain(): Promise<void> {
    await this.#run();
    await this.unseal();
  }

  async #run(): Promise<void> {
    const config = join(this.#directory, 'vault.hcl');
    this.#child = spawn(this.#program, ['server', `-config=${config}`], {
      env: { HOME: this.#directory, PATH: '/usr/bin:/bin' },
      stdio: 'ignore',
    });
    await eventually('a vault that listens', waitTimeoutMs, async () => {
      await this.client().call({ path: 'sys/seal-status' });
      return true;
    });
  }
}
