// SPDX-License-Identifier: MPL-2.0
// The sealing key stays in Vault's or OpenBao's transit engine: root keys go there to be wrapped and unwrapped.

import { AppError, type Clock, type Logger, type Random, type Secret } from '#base';
import { renewSelf, VaultClient, type VaultServer } from '#vault';
import type { KeyWrapper, SealingKeySource, SealingKeys } from './key-wrapper.ts';

/** Settings for wrapping root keys with Vault's transit engine. */
export interface TransitOptions extends VaultServer {
  readonly token: Secret;
  /** Mount path of the engine, such as `transit`. */
  readonly mountPath: string;
  readonly keyName: string;
  /** Set if the token does not expire, or is renewed elsewhere. */
  readonly disableRenewal: boolean;
}

/** The delay in milliseconds before each retry while Vault is unavailable. */
const retryDelaysMs = [250, 1_000, 3_000, 5_000];

/** The clock, random source and logger needed to encrypt root keys with Vault's transit engine. */
export interface TransitDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

function transitKey(options: TransitOptions, vault: VaultClient): KeyWrapper {
  const { token } = options;
  const mount = options.mountPath.replace(/^\/+|(?<!\/)\/+$/g, '');
  const call = async (
    verb: 'encrypt' | 'decrypt',
    body: object,
  ): Promise<Readonly<Record<string, unknown>>> => {
    const path = `${mount}/${verb}/${encodeURIComponent(options.keyName)}`;
    return (await vault.call({ path, body, token })).data;
  };
  return {
    id: `transit:${mount}/${options.keyName}`,
    wrap: async (plain, purpose) => {
      const marked = Buffer.concat([Buffer.from(`${purpose}\0`), plain]);
      const { ciphertext } = await call('encrypt', { plaintext: marked.toString('base64') });
      if (typeof ciphertext === 'string' && ciphertext !== '') return ciphertext;
      throw new AppError('invalid', 'Vault returned no ciphertext: check that the mount is a transit engine');
    },
    unwrap: async (wrapped, purpose) => {
      const { plaintext } = await call('decrypt', { ciphertext: wrapped });
      const marked = Buffer.from(typeof plaintext === 'string' ? plaintext : '', 'base64');
      const mark = Buffer.from(`${purpose}\0`);
      if (marked.subarray(0, mark.length).equals(mark)) return marked.subarray(mark.length);
      throw new AppError('invalid', `the data that Vault decrypted is not the ${purpose}`);
    },
  };
}

/**
 * Returns a key source that encrypts the keyring's root keys with Vault's transit engine. `older` has the keys used
 * before the move to Vault, which only decrypt.
 */
export function transitWrapping(
  options: TransitOptions,
  older: SealingKeySource,
  dependencies: TransitDependencies,
): SealingKeySource {
  const vault = new VaultClient(options, { ...dependencies, retryDelaysMs });
  const active = transitKey(options, vault);
  return {
    open: async () => {
      const others = await older
        .open({ mayMake: false })
        .catch((): Pick<SealingKeys, 'all'> => ({ all: [] }));
      return { active, all: [active, ...others.all], exportKeys: () => undefined };
    },
    keepAlive: async () => {
      if (options.disableRenewal) return;
      try {
        await renewSelf(vault, options);
      } catch (error) {
        dependencies.log.warn('failed to renew the Vault token for the transit engine', {
          reason: AppError.from(error).message,
        });
      }
    },
  };
}
