// SPDX-License-Identifier: MPL-2.0
// Converts the keys that signed a Nomad cluster's identities to root keys that verify them, and sign nothing.

import { createPublicKey, type JsonWebKey } from 'node:crypto';
import type { ImportedRootKey } from '@serai/api';
import { AppError } from '#base';
import type { NewRootKey } from '#state';
import type { ImportContext } from './context.ts';

/** Converts a key of an imported Nomad cluster to a root key row. @throws AppError `invalid` */
export async function importedRootKey(
  { keyring, random }: Pick<ImportContext, 'keyring' | 'random'>,
  { KeyID, Key, PublicKey }: ImportedRootKey,
): Promise<NewRootKey> {
  if (!PublicKey) return await keyring.adopt(KeyID, Buffer.from(Key, 'base64'));
  // A row needs private material. This one is never used, because the key is never active.
  const row = await keyring.adopt(KeyID, random.bytes(32));
  return { ...row, PublicKeys: [publicKeyOf(KeyID, PublicKey)] };
}

function publicKeyOf(id: string, jwk: object): NewRootKey['PublicKeys'][number] {
  try {
    const key = createPublicKey({ key: jwk as JsonWebKey, format: 'jwk' });
    const type = key.asymmetricKeyType;
    if (type !== 'rsa' && type !== 'ed25519') throw new Error(`its type is ${type}, not RSA or Ed25519`);
    return { id, algorithm: type === 'rsa' ? 'RS256' : 'EdDSA', jwk: key.export({ format: 'jwk' }) };
  } catch (error) {
    throw new AppError(
      'invalid',
      `signing key ${JSON.stringify(id)} is not usable: ${AppError.from(error).message}`,
    );
  }
}
