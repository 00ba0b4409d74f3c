// SPDX-License-Identifier: MPL-2.0
// The Vault clusters of a server, which can be reloaded while it runs.

import { AppError, type Clock, type Logger, type Metrics, type Random } from '#base';
import { type VaultCaller, VaultClient, type VaultRequest, type VaultResponse } from '../vault-client.ts';
import type { VaultServer } from '../vault-transport.ts';
import type { VaultClusterOptions } from './options.ts';
import { VaultTokenIssuer } from './token-issuer.ts';

/** Dependencies of `VaultClusters`, a server's registry of its configured Vault clusters. */
export interface VaultClustersDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Creates the client for a cluster. Defaults to HTTP. */
  readonly connect?: ((server: VaultServer) => VaultCaller) | undefined;
}

/** Name of the Vault cluster for jobs that name none. */
export const defaultVaultCluster = 'default';

/** A server's Vault clusters by name, with a token issuer for each that uses token-based authentication. */
export class VaultClusters {
  readonly #deps: VaultClustersDependencies;
  #options: readonly VaultClusterOptions[];
  /** Token issuers by cluster name. */
  #issuers = new Map<string, VaultTokenIssuer>();
  readonly #callers = new WeakMap<VaultClusterOptions, VaultCaller>();
  readonly #listeners = new Set<() => void>();
  #started = false;

  constructor(options: readonly VaultClusterOptions[], dependencies: VaultClustersDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  find(name: string): VaultClusterOptions | undefined {
    return this.#options.find((each) => each.name === (name || defaultVaultCluster));
  }

  get all(): readonly VaultClusterOptions[] {
    return this.#options;
  }

  get issuers(): readonly VaultTokenIssuer[] {
    return [...this.#issuers.values()];
  }

  /** Returns the client for a cluster, which has no token of its own. */
  caller(cluster: VaultClusterOptions): VaultCaller {
    const { clock, random, connect = (server) => new VaultClient(server, { clock, random }) } = this.#deps;
    const caller = this.#callers.get(cluster) ?? connect(cluster.server);
    this.#callers.set(cluster, caller);
    return caller;
  }

  /** Returns a cluster's token issuer. @throws AppError if the server has no token for it */
  issuer(name: string): VaultTokenIssuer {
    const found = this.#issuers.get(name || defaultVaultCluster);
    if (found) return found;
    throw new AppError(
      'invalid',
      `the servers have no token for Vault cluster ${JSON.stringify(name || defaultVaultCluster)}: submit the job again so that its tasks use workload identity`,
    );
  }

  /** Sends a request to the default cluster with the server's token. @throws AppError */
  async request(call: Omit<VaultRequest, 'token'>): Promise<VaultResponse['data']> {
    const found = this.#issuers.get(defaultVaultCluster);
    if (!found)
      throw new AppError(
        'invalid',
        'the servers have no token for Vault: set one in the vault block or in VAULT_TOKEN',
      );
    return await found.request(call);
  }

  async start(): Promise<void> {
    this.#started = true;
    this.#issuers = this.#connect();
    for (const issuer of this.issuers) issuer.start();
  }

  async stop(): Promise<void> {
    this.#started = false;
    await Promise.all(this.issuers.map((issuer) => issuer.stop()));
  }

  /** Calls `listener` after the options have changed. Returns the function that unsubscribes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Applies reloaded options. The old issuers stop only after the new ones have started. */
  async configure(options: readonly VaultClusterOptions[]): Promise<void> {
    if (isSame(this.#options, options)) return;
    const before = this.issuers;
    this.#options = options;
    if (this.#started) await this.start();
    for (const listener of this.#listeners) listener();
    await Promise.all(before.map((issuer) => issuer.stop()));
  }

  #connect(): Map<string, VaultTokenIssuer> {
    const issuers = new Map<string, VaultTokenIssuer>();
    for (const cluster of this.#options) {
      const { name, auth, legacy } = cluster;
      const byToken = auth.kind === 'token' ? auth : legacy;
      if (byToken)
        issuers.set(name, new VaultTokenIssuer(byToken, { ...this.#deps, vault: this.caller(cluster) }));
    }
    return issuers;
  }
}

/** Compares options including the token values, since a new token is the usual reason for a reload. */
function isSame(before: readonly VaultClusterOptions[], after: readonly VaultClusterOptions[]): boolean {
  const texts = (options: readonly VaultClusterOptions[]): string =>
    JSON.stringify(
      options.map((each) => [
        each,
        [each.auth, each.legacy].map((auth) => auth?.kind === 'token' && auth.token.reveal()),
      ]),
    );
  return texts(before) === texts(after);
}
