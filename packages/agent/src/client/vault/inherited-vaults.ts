// SPDX-License-Identifier: MPL-2.0
// The Vault clusters that a client takes from its servers. They are stored, so that restored tasks find them at once.

import { readFile } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { decode, list, type NodeUpdateResponse, SharedVault } from '@serai/api';
import { splitHostPort, writeFileAtomic } from '#base';
import type { ClientVaultConfig } from '#vault';

const isLoopback = (host: string): boolean => /^(localhost$|127\.|\[?::1\]?$)/.test(host);

/** Passes the servers' Vault clusters on to a client's configuration. */
export class InheritedVaults {
  readonly #path: string;
  readonly #config: Pick<ClientVaultConfig, 'inherit'>;
  #text = '[]';

  constructor(stateDir: string, config: Pick<ClientVaultConfig, 'inherit'>) {
    this.#path = join(stateDir, 'vaults.json');
    this.#config = config;
  }

  async load(): Promise<void> {
    try {
      const text = await readFile(this.#path, 'utf8');
      this.#config.inherit(decode(list(SharedVault), JSON.parse(text)) ?? []);
      this.#text = text;
    } catch {
      // The next heartbeat brings them.
    }
  }

  async accept({
    Vaults,
    LeaderRPCAddr,
  }: Pick<NodeUpdateResponse, 'Vaults' | 'LeaderRPCAddr'>): Promise<void> {
    // On another machine, any local process could listen on the server's loopback address.
    const usable = (Vaults ?? []).filter(
      ({ Address }) => !isLoopback(URL.parse(Address)?.hostname ?? '') || isThisMachine(LeaderRPCAddr),
    );
    const text = JSON.stringify(usable);
    if (text === this.#text) return;
    this.#text = text;
    this.#config.inherit(usable);
    await writeFileAtomic(this.#path, text);
  }
}

function isThisMachine(address: string): boolean {
  const host = splitHostPort(address)?.host ?? '';
  return (
    isLoopback(host) ||
    Object.values(networkInterfaces()).some((all) => all?.some((each) => each.address === host))
  );
}
