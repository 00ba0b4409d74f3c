// SPDX-License-Identifier: MPL-2.0
// The Vault clusters of a server, which can be reloaded while it runs.

import { AppError, type Clock, type Logger, type Metrics, type Random } from '#base';
import { type VaultAnswer, type VaultCall, type VaultCaller, VaultClient } from '../vault-client.ts';
import type { VaultServer } from '../vault-transport.ts';
import type { VaultClusterOptions } from './options.ts';
import { ServerVault } from './token-issuer.ts';

export interface VaultClustersDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Creates the client for a cluster. Defaults to HTTP. */
  readonly connect?: ((server: VaultServer) => VaultCaller) | undefined;
}

/** Name of the Vault cluster for jobs that name none. */
export const defaultVault = 'default';

/** A server's Vault clusters by name, with a token issuer for each that uses token-based authentication. */
export class VaultClusters {
  readonly #deps: VaultClustersDependencies;
  #options: readonly VaultClusterOptions[];
  /** Token issuers by cluster name. */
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

  /** Returns a cluster's token issuer. @throws AppError if the server has no token for it */
  maker(name: string): ServerVault {
    const found = this.#makers.get(name || defaultVault);
    if (found) return found;
    throw new AppError(
      'invalid',
      `the servers have no token for Vault cluster ${JSON.stringify(name || defaultVault)}: submit the job again so that its tasks use workload identity`,
    );
  }

  /** Sends a request to the default cluster with the server's token. @throws AppError */
  async ask(call: Omit<VaultCall, 'token'>): Promise<VaultAnswer['data']> {
    const found = this.#makers.get(defaultVault);
    if (!found)
      throw new AppError(
        'invalid',
        'the servers have no token for Vault: set one in the vault block or in VAULT_TOKEN',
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

  /** Applies reloaded options. The old issuers stop only after the new ones have started. */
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

/** Compares options including the token values, since a new token is the usual reason for a reload. */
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
