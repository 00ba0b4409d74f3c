// SPDX-License-Identifier: MPL-2.0
// Wraps root keys for storage with the sealing key, which is kept outside the state, either locally or in Vault.

/**
 * Encrypts and decrypts the keyring's root keys with one sealing key, a key encryption key that is kept outside the
 * cluster state.
 */
export interface KeyWrapper {
  /** Identifies the sealing key without revealing it. It is stored next to each wrapped key. */
  readonly id: string;
  wrap(plain: Uint8Array, purpose: string): Promise<string>;
  /** @throws AppError `invalid` if the data was modified or wrapped with another key, `unavailable` if Vault is down */
  unwrap(wrapped: string, purpose: string): Promise<Uint8Array>;
  /** Decrypts data from versions that predate the root keyring. Returns undefined if another key encrypted it. */
  openOld?(sealed: string, purpose: string): Uint8Array | undefined;
}

/**
 * The sealing keys that a server has loaded: the key encryption keys that protect the keyring's root keys in storage.
 */
export interface SealingKeys {
  /** The key that wraps new root keys. */
  readonly active: KeyWrapper;
  /** All keys that may unwrap stored root keys. */
  readonly all: readonly KeyWrapper[];
  /** Exports the keys for a joining server. Returns undefined if they are in Vault. */
  readonly exportKeys: () => string | undefined;
}

/**
 * Loads sealing keys, which encrypt the keyring's root keys, from a file, the environment or Vault's transit engine.
 */
export interface SealingKeySource {
  /** Reads the current keys. With `mayMake`, which is for an empty state, a missing key is generated. */
  open(options: { readonly mayMake: boolean }): Promise<SealingKeys>;
  /** Called periodically to renew credentials, such as a Vault token. */
  keepAlive?(): Promise<void>;
}
