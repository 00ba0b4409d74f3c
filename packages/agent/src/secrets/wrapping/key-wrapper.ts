// SPDX-License-Identifier: MPL-2.0
// Wraps root keys for storage with the sealing key, which is kept outside the state, either locally or in Vault.

export interface KeyWrapper {
  /** tells sealing keys apart without telling anything of them; stands beside what it wrapped */
  readonly id: string;
  wrap(plain: Uint8Array, purpose: string): Promise<string>;
  /** @throws AppError `invalid` when it was changed or wrapped by another key, `unavailable` when its keeper is away. */
  unwrap(wrapped: string, purpose: string): Promise<Uint8Array>;
  /** what versions before the root keyring have sealed with it directly; undefined: not with this key */
  openOld?(sealed: string, purpose: string): Uint8Array | undefined;
}

export interface Wrapping {
  /** wraps what is new */
  readonly active: KeyWrapper;
  /** these and the active one open what is there */
  readonly all: readonly KeyWrapper[];
  /** The sealing keys themselves, for a server that joins; undefined: a vault has them, and the joiner asks there. */
  readonly exportKeys: () => string | undefined;
}

export interface WrappingSource {
  /** Looks anew each time. `mayMake`: nothing is sealed yet, so a missing key may be made. */
  open(options: { readonly mayMake: boolean }): Promise<Wrapping>;
  /** Called now and then, for what a keeper forgets otherwise. */
  keepAlive?(): Promise<void>;
}
