// SPDX-License-Identifier: MPL-2.0
// The secret of a token, kept for whoever comes with the one-time secret: AES-256-GCM under a key that is made of it, and
// that the servers do not have. Each one-time secret seals once, so the nonce is no worry.

import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import type { Random } from '#base';

const nonceBytes = 12;
const tagBytes = 16;
const purpose = 'serai one-time token';

const keyOf = (oneTimeSecret: string): Uint8Array =>
  new Uint8Array(hkdfSync('sha256', oneTimeSecret, '', purpose, 32));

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

/** @throws Error when the text was changed, or sealed with another secret */
export function openWithSecret(sealed: string, oneTimeSecret: string): string {
  const bytes = Buffer.from(sealed, 'base64');
  const decipher = createDecipheriv('aes-256-gcm', keyOf(oneTimeSecret), bytes.subarray(0, nonceBytes));
  decipher.setAuthTag(bytes.subarray(-tagBytes));
  const opened = decipher.update(bytes.subarray(nonceBytes, -tagBytes), undefined, 'utf8');
  return opened + decipher.final('utf8');
}
