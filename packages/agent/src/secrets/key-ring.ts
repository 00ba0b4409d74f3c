// SPDX-License-Identifier: MPL-2.0
// The unwrapped root keys in memory. The set is replaced atomically.

import { AppError, type Random } from '#base';
import { openBytes, sealBytes } from './encryption.ts';
import type { RootKey, SigningAlgorithm, SigningKey } from './root-key.ts';

const prefix = 'serai-sealed-2';

/** Encrypts small secrets before they are stored in the state, and decrypts them. */
export interface Sealer {
  /**
   * Encrypts a string. The result names its root key, and differs on each call.
   * @param purpose names the data and its owner, such as `token 4f1c…`; decryption needs the same value
   */
  seal(plain: string, purpose: string): string;
  /** Decrypts a string. @throws AppError `invalid` if it was modified, has another purpose, or its root key is gone */
  open(sealed: string, purpose: string): string;
}

/** Returns the ID of the root key that encrypted a string, or undefined if no root key did. */
export function rootKeyIdOf(sealed: string): string | undefined {
  const [kind, id, body] = sealed.split('.');
  return kind === prefix && id && body ? id : undefined;
}

/**
 * An immutable set of the root keys that encrypt stored secrets and sign workload identities. It encrypts and signs
 * with the active key, and decrypts with any.
 */
export class KeyRing implements Sealer {
  readonly active: RootKey;
  readonly #keys: ReadonlyMap<string, RootKey>;
  readonly #random: Pick<Random, 'bytes'>;
  readonly #openOld: (sealed: string, purpose: string) => Uint8Array | undefined;

  constructor(
    keys: { readonly active: RootKey; readonly all: Iterable<RootKey> },
    dependencies: {
      readonly random: Pick<Random, 'bytes'>;
      /** Decrypts data from versions that predate the root keyring. */
      readonly openOld?: (sealed: string, purpose: string) => Uint8Array | undefined;
    },
  ) {
    this.active = keys.active;
    this.#keys = new Map([...keys.all, keys.active].map((key) => [key.id, key]));
    this.#random = dependencies.random;
    this.#openOld = dependencies.openOld ?? (() => undefined);
  }

  get ids(): readonly string[] {
    return [...this.#keys.keys()];
  }

  get(id: string): RootKey | undefined {
    return this.#keys.get(id);
  }

  seal(plain: string, purpose: string): string {
    const { id, dataKey } = this.active;
    return `${prefix}.${id}.${sealBytes(Buffer.from(plain), { key: dataKey, purpose }, this.#random)}`;
  }

  open(sealed: string, purpose: string): string {
    const id = rootKeyIdOf(sealed);
    if (id === undefined) {
      const plain = this.#openOld(sealed, purpose);
      if (plain) return Buffer.from(plain).toString('base64');
      throw unopened(purpose);
    }
    const key = this.#keys.get(id);
    if (!key)
      throw new AppError('invalid', `no such key "${id}" in keyring: the ${purpose} cannot be decrypted`);
    const plain = openBytes(sealed.split('.')[2] ?? '', { key: key.dataKey, purpose });
    if (!plain) throw unopened(purpose);
    return plain.toString();
  }

  /** Returns the active signing key for an algorithm, falling back to EdDSA. */
  signingKey(algorithm: SigningAlgorithm): SigningKey {
    const { signing } = this.active;
    const found = signing.find((each) => each.algorithm === algorithm) ?? signing[0];
    if (!found) throw new AppError('internal', 'the active root key has no signing key');
    return found;
  }
}

const unopened = (purpose: string): AppError =>
  new AppError(
    'invalid',
    `the ${purpose} cannot be decrypted: it was modified, or encrypted for another purpose`,
  );
