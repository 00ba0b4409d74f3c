// SPDX-License-Identifier: MPL-2.0
// A root key, which encrypts data and signs workload identities. It leaves memory only in wrapped form.

import { createPrivateKey, createPublicKey, generateKeyPair, type KeyObject } from 'node:crypto';
import { promisify } from 'node:util';
import { decode, opt, str, struct } from '@serai/api';
import { AppError, type Random } from '#base';
import { dataKeyBytes } from './encryption.ts';

/** The algorithms for signing workload identities, in order of preference. */
export type SigningAlgorithm = 'EdDSA' | 'RS256';

/** A private key that signs workload identities. */
export interface SigningKey {
  /** The `kid` of the tokens that it signs. */
  readonly id: string;
  readonly algorithm: SigningAlgorithm;
  readonly key: KeyObject;
}

/**
 * A root key of the servers' keyring: one key that encrypts stored secrets, and the workload identity signing keys that
 * are rotated with it.
 */
export interface RootKey {
  /** UUID */
  readonly id: string;
  readonly dataKey: Uint8Array;
  readonly signing: readonly SigningKey[];
}

/** The public part of a signing key, as it appears in the JWK set and in the state. */
export interface PublicSigningKey {
  readonly id: string;
  readonly algorithm: SigningAlgorithm;
  readonly jwk: object;
}

/** Relying parties reject smaller RSA keys. */
const rsaBits = 2048;
const PackedRootKey = struct('root key', { data: str, ed25519: str, rsa: opt(str) });
/** PKCS #8 around the 32 bytes of an Ed25519 key (RFC 8410). */
const ed25519Prefix = Buffer.from('302e020100300506032b657004220420', 'hex');

/**
 * Generates a root key. `rsa` adds an RSA signing key for relying parties without EdDSA, which takes about 100 ms of
 * CPU time.
 */
export async function makeRootKey(options: { readonly rsa: boolean }, random: Random): Promise<RootKey> {
  const id = random.uuid();
  const seed = random.bytes(32);
  const rsa = options.rsa ? await makeRsaKey() : undefined;
  return rootKeyOf(id, { dataKey: random.bytes(dataKeyBytes), seed, rsa });
}

/**
 * Imports a root key from Nomad, where the same 32 bytes are the encryption key and the signing key's seed.
 * @throws AppError `invalid`
 */
export function adoptedRootKey(id: string, seed: Uint8Array): RootKey {
  if (seed.length !== dataKeyBytes)
    throw new AppError(
      'invalid',
      `root key ${JSON.stringify(id)} has ${seed.length} bytes, not ${dataKeyBytes}`,
    );
  return rootKeyOf(id, { dataKey: seed, seed, rsa: undefined });
}

async function makeRsaKey(): Promise<KeyObject> {
  const { privateKey } = await promisify(generateKeyPair)('rsa', { modulusLength: rsaBits });
  return privateKey;
}

function rootKeyOf(
  id: string,
  parts: { readonly dataKey: Uint8Array; readonly seed: Uint8Array; readonly rsa: KeyObject | undefined },
): RootKey {
  const der = Buffer.concat([ed25519Prefix, parts.seed]);
  const signing: SigningKey[] = [
    { id, algorithm: 'EdDSA', key: createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }) },
  ];
  if (parts.rsa) signing.push({ id: `${id}-rs256`, algorithm: 'RS256', key: parts.rsa });
  return { id, dataKey: parts.dataKey, signing };
}

/** Serializes a root encryption key and its signing keys into bytes, which are then encrypted for storage. */
export function packRootKey(key: RootKey): Uint8Array {
  const derOf = (algorithm: SigningAlgorithm): Buffer | undefined =>
    key.signing.find((each) => each.algorithm === algorithm)?.key.export({ type: 'pkcs8', format: 'der' }) as
      | Buffer
      | undefined;
  return Buffer.from(
    JSON.stringify({
      data: Buffer.from(key.dataKey).toString('base64'),
      ed25519: derOf('EdDSA')?.subarray(ed25519Prefix.length).toString('base64'),
      rsa: derOf('RS256')?.toString('base64'),
    }),
  );
}

/**
 * Parses a serialized keyring root key into its encryption key and signing keys.
 * @throws AppError `internal` if the bytes are not a root key
 */
export function unpackRootKey(id: string, bytes: Uint8Array): RootKey {
  try {
    const packed = decode(PackedRootKey, JSON.parse(Buffer.from(bytes).toString()));
    const part = (name: keyof typeof packed): Buffer => Buffer.from(packed[name] ?? '', 'base64');
    if (part('data').length !== dataKeyBytes) throw new Error('no data key');
    const rsa =
      packed.rsa === undefined
        ? undefined
        : createPrivateKey({ key: part('rsa'), format: 'der', type: 'pkcs8' });
    return rootKeyOf(id, { dataKey: part('data'), seed: part('ed25519'), rsa });
  } catch {
    // The cause may quote the key.
    throw new AppError('internal', `the root key ${id} is damaged: restore a snapshot`);
  }
}

/** Returns the public halves of a root key's signing keys. */
export function publicKeysOf(key: RootKey): PublicSigningKey[] {
  return key.signing.map(({ id, algorithm, key: each }) => ({
    id,
    algorithm,
    jwk: createPublicKey(each).export({ format: 'jwk' }),
  }));
}
