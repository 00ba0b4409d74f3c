// SPDX-License-Identifier: MPL-2.0
// All vaults that a server knows, by the name of their block. They can be replaced while it runs.

import { AppError, type Clock, type Logger, type Metrics, type Random } from '#base';
import { type VaultAnswer, type VaultCall, type VaultCaller, VaultClient, type VaultServer } from '#vault';
import type { VaultClusterOptions } from './options.ts';
import { ServerVault } from './server-vault.ts';

export interface VaultClustersDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** left out: over HTTP */
  readonly connect?: ((server: VaultServer) => VaultCaller) | undefined;
}

/** A job that says nothing means this one. */
export const defaultVault = 'default';

export class VaultClusters {
  readonly #deps: VaultClustersDependencies;
  #options: readonly VaultClusterOptions[];
  /** those whose tokens servers make */
  #makers = new Map<string, ServerVault>();
  #started = false;

  constructor(options: readonly VaultClusterOptions[], dependencies: VaultClustersDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  find(name: string): VaultClusterOptions | undefined {
    return this.#options.find((each) => each.name === (name || defaultVault));
  }

  get all(): readonly VaultClusterOptions[] {
    return this.#options;
  }

  get makers(): readonly ServerVault[] {
    return [...this.#makers.values()];
  }

  /** @throws AppError when no tokens are made for tasks of this one. */
  maker(name: string): ServerVault {
    const found = this.#makers.get(name || defaultVault);
    if (found) return found;
    throw new AppError(
      'invalid',
      `the servers have no token for vault ${JSON.stringify(name || defaultVault)}: submit the job again, so that its tasks log in by their identity`,
    );
  }

  /** With the servers' own token, in the vault that a job means that says nothing. @throws AppError */
  async ask(call: Omit<VaultCall, 'token'>): Promise<VaultAnswer['data']> {
    const found = this.#makers.get(defaultVault);
    if (!found)
      throw new AppError(
        'invalid',
        'the servers have no token for Vault: give one in the vault block, or as VAULT_TOKEN',
      );
    return await found.ask(call);
  }

  async start(): Promise<void> {
    this.#started = true;
    this.#makers = this.#connect();
    for (const maker of this.makers) maker.start();
  }

  async stop(): Promise<void> {
    this.#started = false;
    await Promise.all(this.makers.map((maker) => maker.stop()));
  }

  /** What is in use goes on until the new is there. */
  async configure(options: readonly VaultClusterOptions[]): Promise<void> {
    if (isSame(this.#options, options)) return;
    const before = this.makers;
    this.#options = options;
    if (this.#started) await this.start();
    await Promise.all(before.map((maker) => maker.stop()));
  }

  #connect(): Map<string, ServerVault> {
    const { clock, random, connect = (server) => new VaultClient(server, { clock, random }) } = this.#deps;
    const makers = new Map<string, ServerVault>();
    for (const { name, server, way, legacy } of this.#options) {
      const byToken = way.kind === 'token' ? way : legacy;
      if (byToken) makers.set(name, new ServerVault(byToken, { ...this.#deps, vault: connect(server) }));
    }
    return makers;
  }
}

/** Tokens are compared by what they are, too: a new one is the usual reason for a reload. */
function isSame(before: readonly VaultClusterOptions[], after: readonly VaultClusterOptions[]): boolean {
  const texts = (options: readonly VaultClusterOptions[]): string =>
    JSON.stringify(
      options.map((each) => [
        each,
        [each.way, each.legacy].map((way) => way?.kind === 'token' && way.token.reveal()),
      ]),
    );
  return texts(before) === texts(after);
}
