// SPDX-License-Identifier: MPL-2.0
// The token with which a server's own machine manages the cluster. Its agent keeps the secret in memory, and replaces it.

import { hash } from 'node:crypto';
import type { Tx } from '../../tx.ts';
import { aclToken, type NewAclToken, upsertAclTokens } from './token.ts';
import { addTokenSecret, promoteTokenSecret } from './token-secrets.ts';

/** Age in milliseconds at which a server replaces its machine token's secret. The old one works for as long again. */
export const machineSecretAgeMs = 12 * 3_600_000;

/** Returns the accessor ID of a server's machine token. */
export const machineTokenId = (serverId: string): string =>
  hash('sha256', `machine token/${serverId}`).replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');

/** Stores a server's own ACL token, or rotates the stored one to this token's secret. */
export function putMachineToken(tx: Tx, token: NewAclToken, nowMs: number): void {
  const old = aclToken(tx, token.AccessorID);
  if (!old) {
    upsertAclTokens(tx, [token]);
    return;
  }
  if (old.SecretHash === token.SecretHash) return;

  const rotation = { hash: token.SecretHash, nowMs, endsMs: nowMs + machineSecretAgeMs };
  const noProtectedSecret = '';
  const withSecret = addTokenSecret(tx, old, { hash: token.SecretHash, inUse: noProtectedSecret });
  promoteTokenSecret(tx, withSecret, rotation);
}

/** Ends the access of a machine whose certificate is revoked. */
export function deleteMachineToken(tx: Tx, role: string, holder: string): void {
  const id = machineTokenId(holder);
  if (role === 'server' && aclToken(tx, id)) tx.delete('aclTokens', id);
}
