// SPDX-License-Identifier: MPL-2.0
// Encrypts and decrypts the secrets of notification targets.

import { decode, str, struct } from '@serai/api';
import { Secret } from '#base';
import type { Receiver } from '#notify';
import type { NotifyTargetRow } from '#state';
import type { Keyring } from '../keyring/keyring.ts';
import { notifyTargetPurpose } from '../keyring/sealed-fields.ts';

const Secrets = struct('NotifyTargetSecrets', { URL: str, SigningSecret: str });

/** Encrypts a notification target's URL and signing secret for its row. */
export function sealTargetSecrets(
  keyring: Keyring,
  name: string,
  secrets: { URL: string; SigningSecret: string },
): string {
  return keyring.seal(JSON.stringify(secrets), notifyTargetPurpose(name));
}

/** Returns a stored notification target with its decrypted secrets. */
export function receiverOf(keyring: Keyring, row: NotifyTargetRow): Receiver {
  const { URL, SigningSecret } = decode(
    Secrets,
    JSON.parse(keyring.open(row.Sealed, notifyTargetPurpose(row.Name))),
  );
  const { Format, From, To, CACertPEM } = row;
  return { Format, From, To, CACertPEM, url: new Secret(URL), signingSecret: new Secret(SigningSecret) };
}
