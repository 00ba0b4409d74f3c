// SPDX-License-Identifier: MPL-2.0
// Encrypts a token's secret with AES-256-GCM under a key derived from a one-time or session secret, which the servers
// don't store. Each key encrypts only once, so nonces can't collide.

import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import type { Random } from '#base';

const nonceBytes = 12;
const tagBytes = 16;
const purpose = 'serai one-time token';

const keyOf = (oneTimeSecret: string): Uint8Array =>
  new Uint8Array(hkdfSync('sha256', oneTimeSecret, '', purpose, 32));

/**
 * Encrypts an ACL token's `secret` under a key derived from the secret of a one-time token or web UI session, and
 * returns base64.
 */
export function sealWithSecret(
  secret: string,
  oneTimeSecret: string,
  dependencies: { readonly random: Random },
): string {
  const nonce = dependencies.random.bytes(nonceBytes);
  const cipher = createCipheriv('aes-256-gcm', keyOf(oneTimeSecret), nonce);
  const sealed = [nonce, cipher.update(secret, 'utf8'), cipher.final(), cipher.getAuthTag()];
  return Buffer.concat(sealed).toString('base64');
}

/**
 * Decrypts an ACL token's secret with a key derived from the secret of a one-time token or web UI session.
 * @throws Error if it was modified or the secret is wrong
 */
export function openWithSecret(sealed: string, oneTimeSecret: string): string {
  const bytes = Buffer.from(sealed, 'base64');
  const decipher = createDecipheriv('aes-256-gcm', keyOf(oneTimeSecret), bytes.subarray(0, nonceBytes));
  decipher.setAuthTag(bytes.subarray(-tagBytes));
  const opened = decipher.update(bytes.subarray(nonceBytes, -tagBytes), undefined, 'utf8');
  return opened + decipher.final('utf8');
}
