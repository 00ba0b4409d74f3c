// SPDX-License-Identifier: MPL-2.0
// Resolves web UI session secrets.

import { isSessionSecret } from '@serai/api';
import { type SessionRow, type StateReader, secretHash } from '#state';
import { openWithSecret } from './sealed-secret.ts';

/** Finds the web UI session for a secret. Returns undefined for any other kind of secret. */
export function findSession(state: StateReader, secret: string): SessionRow | undefined {
  return isSessionSecret(secret) ? state.get('aclSessions', secretHash(secret)) : undefined;
}

/** Replaces a session secret with its ACL token's secret, for forwarding to another region. Other secrets are unchanged. */
export function tokenForSession(state: StateReader, secret: string): string {
  const row = findSession(state, secret);
  return row ? openWithSecret(row.SealedSecret, secret) : secret;
}
