// SPDX-License-Identifier: MPL-2.0
// From the secret of a browser's session to what it stands for.

import { isSessionSecret } from '@serai/api';
import { type SessionRow, type StateReader, secretHash } from '#state';
import { openWithSecret } from './sealed-secret.ts';

export function sessionOf(state: StateReader, secret: string): SessionRow | undefined {
  return isSessionSecret(secret) ? state.get('aclSessions', secretHash(secret)) : undefined;
}

/** The token behind a session, for another region, which does not know the session. Anything else comes back as it is. */
export function tokenBehind(state: StateReader, secret: string): string {
  const row = sessionOf(state, secret);
  return row ? openWithSecret(row.SealedSecret, secret) : secret;
}
