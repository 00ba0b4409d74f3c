// SPDX-License-Identifier: MPL-2.0
// Encrypts and decrypts what a Git source keeps secret.

import { decode, map, opt, type Static, str, struct } from '@serai/api';
import type { GitSourceRow } from '#state';
import type { Keyring } from './keyring.ts';
import { gitSourcePurpose } from './sealed-fields.ts';

const Secrets = struct('GitSourceSecrets', {
  Password: str,
  SSHKey: str,
  Token: str,
  Seed: str,
  /** The values of a Compose project that were set before it existed, until a release has stored them. */
  Values: opt(map(str)),
  /** The secret of its webhook, while that is on. */
  Webhook: opt(str),
});

/** Encrypts a Git source's credentials and ACL token for its row. */
export const sealGitSecrets = (keyring: Keyring, name: string, secrets: Static<typeof Secrets>): string =>
  keyring.seal(JSON.stringify(secrets), gitSourcePurpose(name));

/** Decrypts a Git source's credentials and ACL token. */
export const openGitSecrets = (keyring: Keyring, { Name, Sealed }: GitSourceRow): Static<typeof Secrets> =>
  decode(Secrets, JSON.parse(keyring.open(Sealed, gitSourcePurpose(Name))));
