// SPDX-License-Identifier: MPL-2.0
// A client's `vault` blocks, which can be reloaded while it runs.

import type { SharedVault } from '@serai/api';
import type { VaultServer } from '../vault-transport.ts';

/** One `vault` block of a client's configuration. */
export interface ClientVaultOptions {
  /** The cluster name that a job's `vault { cluster }` refers to, or `default`. */
  readonly name: string;
  readonly server: VaultServer;
  /** Mount path of the JWT auth method, such as `jwt-nomad`. */
  readonly jwtMount: string;
  /** Role for tasks that name none. Empty for the auth method's default. */
  readonly role: string;
}

/** The Vault clusters that a client is configured with. */
export class ClientVaultConfig {
  #list: readonly ClientVaultOptions[];
  #own: readonly ClientVaultOptions[];
  #shared: readonly SharedVault[] = [];

  constructor(list: readonly ClientVaultOptions[]) {
    this.#list = list;
    this.#own = list;
  }

  /** The current blocks. An unchanged block keeps its object identity across reloads. */
  get list(): readonly ClientVaultOptions[] {
    return this.#list;
  }

  /** Sets the servers' clusters, which apply while the client configures none. */
  inherit(shared: readonly SharedVault[]): void {
    this.#shared = shared;
    this.configure(this.#own);
  }

  configure(own: readonly ClientVaultOptions[]): void {
    this.#own = own;
    const list = own.length > 0 ? own : this.#shared.map(inherited);
    const known = new Map(this.#list.map((each) => [JSON.stringify(each), each]));
    const next = list.map((each) => known.get(JSON.stringify(each)) ?? each);
    if (next.length === this.#list.length && next.every((each, at) => each === this.#list[at])) return;
    this.#list = next;
  }
}

const inherited = ({
  Name,
  Address,
  Namespace,
  CA,
  ServerName,
  JWTMount,
}: SharedVault): ClientVaultOptions => ({
  name: Name,
  server: {
    address: Address,
    namespace: Namespace,
    tls: { ca: CA || undefined, serverName: ServerName, skipVerify: false },
  },
  jwtMount: JWTMount,
  role: '',
});
