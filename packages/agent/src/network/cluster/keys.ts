// SPDX-License-Identifier: MPL-2.0
// A node's WireGuard key. The private key stays in one file on the node.

import { createPrivateKey, createPublicKey } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { decode, int, type Static, str, struct } from '@serai/api';
import { type Random, writeFileAtomic } from '#base';

const StoredKey = struct('WireGuard key', { privateKey: str, generation: int, createdMs: int });
/** Age in milliseconds (30 days) at which a node replaces its WireGuard key, once all its peers are up. */
export const maxTunnelKeyAgeMs = 30 * 86_400_000;

/** A node's WireGuard key in base64, the cluster's key generation for which it was made, and when. */
export interface TunnelKey extends Static<typeof StoredKey> {}

/** What precedes the 32 bytes of an X25519 key in PKCS #8. */
const pkcs8Prefix = Buffer.from('302e020100300506032b656e04220420', 'hex');

/** Returns the public half of a WireGuard key, in base64. */
export function publicKeyOf({ privateKey }: TunnelKey): string {
  const key = Buffer.concat([pkcs8Prefix, Buffer.from(privateKey, 'base64')]);
  const pair = createPrivateKey({ key, format: 'der', type: 'pkcs8' });
  return createPublicKey(pair).export({ format: 'der', type: 'spki' }).subarray(-32).toString('base64');
}

/** Returns the stored key, or undefined if there is none that can be read. */
export const loadTunnelKey = (path: string): Promise<TunnelKey | undefined> =>
  readFile(path, 'utf8')
    .then((text) => decode(StoredKey, JSON.parse(text)))
    .then((key) => (publicKeyOf(key) ? key : undefined))
    .catch(() => undefined);

/** Creates a key, and stores it in place of the previous one. */
export async function createTunnelKey(
  path: string,
  of: Omit<TunnelKey, 'privateKey'>,
  random: Random,
): Promise<TunnelKey> {
  const key = { ...of, privateKey: Buffer.from(random.bytes(32)).toString('base64') };
  await writeFileAtomic(path, JSON.stringify(key), { mode: 0o600, directoryMode: 0o700 });
  return key;
}
