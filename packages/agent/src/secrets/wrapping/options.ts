// SPDX-License-Identifier: MPL-2.0
// Options that say where the sealing key is stored.

import type { Clock, Logger, Random, Secret } from '#base';
import type { SealingKeySource } from './key-wrapper.ts';
import { sealingKeyFile, staticSealingKeys } from './sealing-key.ts';
import { type TransitOptions, transitWrapping } from './transit-key.ts';

/**
 * Where a server gets the sealing key that encrypts the keyring's root keys: a file, a given value or Vault's transit
 * engine.
 */
export type SealingKeyOptions =
  | { readonly kind: 'file'; readonly path: string }
  /** One or more base64 keys, separated by newlines or commas. `isCredential`: they come from a systemd credential. */
  | { readonly kind: 'given'; readonly keys: Secret; readonly isCredential?: boolean }
  /** `file` has the keys from before the move to Vault, which still unwrap older root keys. */
  | { readonly kind: 'transit'; readonly transit: TransitOptions; readonly file: string };

/**
 * Returns the loader of sealing keys, which encrypt the keyring's root keys, for the configured file, value or Vault
 * transit engine.
 */
export function sealingKeySource(
  options: SealingKeyOptions,
  dependencies: { readonly clock: Clock; readonly random: Random; readonly log: Logger },
): SealingKeySource {
  const { random } = dependencies;
  switch (options.kind) {
    case 'file':
      return sealingKeyFile(options.path, random);
    case 'given':
      return staticSealingKeys(options.keys, random);
    case 'transit':
      return transitWrapping(options.transit, sealingKeyFile(options.file, random), dependencies);
  }
}
