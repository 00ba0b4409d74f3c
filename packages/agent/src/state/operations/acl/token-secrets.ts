// SPDX-License-Identifier: MPL-2.0
// The secrets of an ACL token. During a rotation it has several.

import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import type { AclTokenRow, OtherTokenSecret } from '../../tables/acl-rows.ts';
import type { Tx } from '../../tx.ts';
import { aclTokenBySecretHash, type NewAclToken } from './token.ts';

/** Maximum number of secrets that an ACL token has beside its current one. One more replaces the oldest. */
const maxOtherSecrets = 16;

/** Table indexes have one value per row, so each version of the table gets this one on first use. */
const otherSecretIndexes = new WeakMap<object, ReadonlyMap<string, AclTokenRow>>();

/**
 * Finds an ACL token in a snapshot by the hash of any of its secrets. Its `ExpirationTime` is the time at which that
 * secret stops working, so the result must not be stored.
 */
export function aclTokenForSecret(snapshot: StateReader, hash: string): AclTokenRow | undefined {
  const current = aclTokenBySecretHash(snapshot, hash);
  if (current) return current;

  let index = otherSecretIndexes.get(snapshot.tables.aclTokens);
  if (!index) {
    index = new Map(snapshot.byIndex('aclTokens', 'rotated', 'yes').flatMap(byOtherSecrets));
    otherSecretIndexes.set(snapshot.tables.aclTokens, index);
  }
  return index.get(hash);
}

function byOtherSecrets(token: AclTokenRow): [string, AclTokenRow][] {
  const tokenEndsMs = token.ExpirationTime === null ? Infinity : Date.parse(token.ExpirationTime);
  return (token.OtherSecrets ?? []).map(({ SecretHash, ExpiresMs = Infinity }) => [
    SecretHash,
    ExpiresMs < tokenEndsMs ? { ...token, ExpirationTime: new Date(ExpiresMs).toISOString() } : token,
  ]);
}

/** Begins a rotation by giving a token another secret. The one with the hash `inUse` is never dropped for it. */
export function addTokenSecret(
  tx: Tx,
  token: AclTokenRow,
  { hash, inUse }: { readonly hash: string; readonly inUse: string },
): AclTokenRow {
  const others = token.OtherSecrets ?? [];
  const dropped = others.length >= maxOtherSecrets && others.find(({ SecretHash }) => SecretHash !== inUse);
  const OtherSecrets = [...others.filter((each) => each !== dropped), { SecretHash: hash }];
  const row = { ...token, OtherSecrets, ModifyIndex: tx.index };
  tx.put('aclTokens', row);
  return row;
}

/**
 * Finishes a rotation: an added secret becomes the current one, and all others and their sessions end by `endsMs`.
 * @throws AppError `conflict` if another rotation has begun since, whose secret may have replaced this one in files
 */
export function promoteTokenSecret(
  tx: Tx,
  token: AclTokenRow,
  rotation: { readonly hash: string; readonly nowMs: number; readonly endsMs: number } & Pick<
    OtherTokenSecret,
    'SealedSuccessor'
  >,
): void {
  const { hash, nowMs, endsMs, ...successor } = rotation;
  const others = token.OtherSecrets ?? [];
  const newest = others.at(-1);
  if (newest?.SecretHash !== hash || newest.ExpiresMs !== undefined)
    throw new AppError(
      'conflict',
      'this is not the secret of the latest unfinished rotation: rotate the token again',
    );

  const earlier = others
    .filter(({ SecretHash, ExpiresMs = Infinity }) => SecretHash !== hash && ExpiresMs > nowMs)
    .map(({ SecretHash, ExpiresMs = Infinity }) => ({ SecretHash, ExpiresMs: Math.min(ExpiresMs, endsMs) }));
  const replaced = { SecretHash: token.SecretHash, ExpiresMs: endsMs, ...successor };
  // Without an overlap nothing is kept, since a server whose clock is behind would still accept it.
  const hasOverlap = endsMs > nowMs;
  tx.put('aclTokens', {
    ...token,
    SecretHash: hash,
    OtherSecrets: hasOverlap ? [...earlier, replaced] : [],
    RotateTime: new Date(nowMs).toISOString(),
    ModifyIndex: tx.index,
  });

  for (const session of [...tx.byIndex('aclSessions', 'token', token.AccessorID)]) {
    if (!hasOverlap) tx.delete('aclSessions', session.SecretHash);
    else if (Date.parse(session.Expires) > endsMs)
      tx.put('aclSessions', { ...session, Expires: new Date(endsMs).toISOString(), ModifyIndex: tx.index });
  }
}

/** Returns a stored token without the fields that derive from its secrets or govern them. */
export function withoutTokenSecrets<T extends Partial<AclTokenRow>>({
  SecretHash: _,
  SealedSecret: _sealed,
  CreatorSecret: _creator,
  FormerCreatorSecret: _former,
  OtherSecrets: _others,
  RotatesOnRenewal: _rotates,
  ...token
}: T): Omit<
  T,
  | 'SecretHash'
  | 'SealedSecret'
  | 'CreatorSecret'
  | 'FormerCreatorSecret'
  | 'OtherSecrets'
  | 'RotatesOnRenewal'
> {
  return token;
}

/** Returns a version of a token with the secrets of its `latest` one, so that storing it undoes no rotation. */
export function withSecretsOf<T extends NewAclToken>(latest: T, token: T): T {
  return {
    ...latest,
    ...withoutTokenSecrets(token),
    ...(latest.RotateTime && { RotateTime: latest.RotateTime }),
  };
}
