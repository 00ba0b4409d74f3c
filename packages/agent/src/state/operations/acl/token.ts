// SPDX-License-Identifier: MPL-2.0
// State operations for ACL tokens. Tokens are looked up by the hash of their secret, which itself is never stored.

import type { ACLRole, ACLTokenRoleLink } from '@serai/api';
import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import type { AclTokenRow, Issued } from '../../tables/acl-rows.ts';
import type { Tx } from '../../tx.ts';
import { aclRole, aclRoleByName } from './role.ts';
import { recordTokenExposure, usersOf } from './token-exposure.ts';

/** Maximum number of ACL tokens in a region. Creating more fails. */
const maxAclTokens = 1_000_000;
/**
 * Maximum number of expired ACL tokens, and separately of one-time tokens, that one garbage collection deletes. The
 * rest waits for the next.
 */
export const maxExpiredTokens = 500;

/** Finds an ACL token by accessor ID. */
export const aclToken = (state: StateReader, accessorId: string): AclTokenRow | undefined =>
  state.get('aclTokens', accessorId);

/** Finds an ACL token by the hash of its secret. Also returns expired tokens, so check `isTokenExpired`. */
export const aclTokenBySecretHash = (state: StateReader, hash: string): AclTokenRow | undefined =>
  hash === '' ? undefined : state.byIndex('aclTokens', 'secret', hash)[0];

/** Whether an ACL token has expired at this time. */
export function isTokenExpired(token: Pick<AclTokenRow, 'ExpirationTime'>, nowMs: number): boolean {
  return token.ExpirationTime !== null && Date.parse(token.ExpirationTime) <= nowMs;
}

/** Returns the ACL roles that an ACL token links to, skipping those that no longer exist. */
export function rolesOf(state: StateReader, token: Pick<AclTokenRow, 'Roles'>): ACLRole[] {
  return (token.Roles ?? []).flatMap(({ ID }) => aclRole(state, ID) ?? []);
}

/** An ACL token to store in the state, before its create and modify indexes are assigned. */
export type NewAclToken = Omit<AclTokenRow, 'CreateIndex' | 'ModifyIndex'>;

/**
 * Creates or updates ACL tokens, whose roles are given by ID or name. An existing token keeps its secret and
 * timestamps.
 * @throws AppError if a role does not exist or another token has the secret
 */
export function upsertAclTokens(tx: Tx, tokens: readonly NewAclToken[]): AclTokenRow[] {
  return tokens.map((token) => {
    const existing = aclToken(tx, token.AccessorID);
    if (!existing && tx.count('aclTokens') >= maxAclTokens) {
      throw new AppError('limit', `there are ${maxAclTokens} ACL tokens already: delete some`);
    }
    const sameSecret = aclTokenBySecretHash(tx, token.SecretHash);
    if (sameSecret && sameSecret.AccessorID !== token.AccessorID) {
      throw new AppError('conflict', 'this secret ID belongs to another token: use a new one');
    }
    const row: AclTokenRow = {
      ...token,
      Roles: token.Roles?.map((link) => linkOf(tx, link)) ?? null,
      CreateIndex: existing?.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    };
    if (existing) recordTokenExposure(tx, existing);
    tx.put('aclTokens', row);
    return row;
  });
}

function linkOf(tx: Tx, { ID, Name }: ACLTokenRoleLink): ACLTokenRoleLink {
  const role = ID === '' ? aclRoleByName(tx, Name) : aclRole(tx, ID);
  if (!role) throw new AppError('invalid', `cannot find role ${ID === '' ? Name : ID}`);
  return { ID: role.ID, Name: role.Name };
}

/** Maximum number of issuers that a credential records. With more, it keeps the oldest and its direct issuer. */
const maxIssuers = 32;

/** Returns the `Issuers` of a credential that the token with this accessor ID creates, in either API. */
export function issuedBy(state: StateReader, accessorId: string): Issued {
  const token = aclToken(state, accessorId);
  const issuer = token ?? state.get('catalogTokens', accessorId);
  if (!issuer) return {};
  const users = token ? usersOf(token).map((name) => `user:${name}`) : [];
  return { Issuers: [...[...(issuer.Issuers ?? []), ...users].slice(0, maxIssuers - 1), accessorId] };
}

/**
 * Deletes tokens that expired before `expiredBeforeMs`, unusable one-time tokens and ended sessions. Returns the number
 * deleted.
 */
export function expireAclTokens(
  tx: Tx,
  times: { readonly expiredBeforeMs: number; readonly nowMs: number },
): number {
  const tokens = tx
    .byIndex('aclTokens', 'expires', 'yes')
    .filter((token) => isTokenExpired(token, times.expiredBeforeMs))
    .slice(0, maxExpiredTokens);
  for (const token of tokens) {
    recordTokenExposure(tx, token);
    tx.delete('aclTokens', token.AccessorID);
  }
  const oneTime = [...tx.list('aclOneTimeTokens')]
    .filter(({ ExpiresAt }) => Date.parse(ExpiresAt) <= times.nowMs)
    .slice(0, maxExpiredTokens);
  for (const { SecretHash } of oneTime) tx.delete('aclOneTimeTokens', SecretHash);
  const sessions = [...tx.list('aclSessions')]
    .filter(({ AccessorID, Expires }) => Date.parse(Expires) <= times.nowMs || !aclToken(tx, AccessorID))
    .slice(0, maxExpiredTokens);
  for (const { SecretHash } of sessions) tx.delete('aclSessions', SecretHash);
  return tokens.length + oneTime.length + sessions.length;
}
