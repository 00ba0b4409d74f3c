// SPDX-License-Identifier: MPL-2.0
// Converts ACL tokens between their API form and their stored rows.

import { type ACLToken, type ACLTokenRoleLink, zeroTime } from '@serai/api';
import { AppError, type Clock, type Random } from '#base';
import { checkTokenTtl, formatErrors, type TtlRange, validateAclToken } from '#model';
import type { Sealer } from '#secrets';
import {
  type AclTokenRow,
  aclToken,
  issuedBy,
  type NewAclToken,
  rolesOf,
  type StateReader,
  secretHash,
  withoutTokenSecrets,
} from '#state';
import { openWithSecret, sealWithSecret } from '../authz/sealed-secret.ts';
import { contentHash } from '../core/content-hash.ts';
import type { AclOptions } from '../core/options.ts';
import { tokenSecretPurpose } from '../keyring/sealed-fields.ts';

/** Services needed to create an ACL token. */
interface TokenDependencies {
  readonly keyring: Sealer;
  readonly options: { readonly acl: AclOptions };
  readonly clock: Clock;
  readonly random: Random;
}

/** A validated ACL token row, with its secret if the token is new. */
interface AdmittedToken {
  readonly row: NewAclToken;
  /** Empty when an existing token is updated. */
  readonly secret: string;
}

/** Returns the configured range of ACL token TTLs, in nanoseconds. */
export const tokenTtlRange = ({ minTokenTtlMs, maxTokenTtlMs }: AclOptions): TtlRange => ({
  min: minTokenTtlMs * 1e6,
  max: maxTokenTtlMs * 1e6,
});

/**
 * Validates a submitted ACL token and builds the record to store. A token with an accessor ID updates the existing one.
 * `readBackBy` is the secret of the creating token, if that must be able to read the new secret again.
 * @throws AppError `invalid` with Nomad's messages
 */
export function admitToken(
  token: ACLToken,
  place: {
    readonly at: number;
    readonly state: StateReader;
    readonly readBackBy?: string | undefined;
    readonly issuer?: string;
  },
  dependencies: TokenDependencies,
): AdmittedToken {
  const existing = token.AccessorID === '' ? undefined : aclToken(place.state, token.AccessorID);
  if (token.AccessorID !== '' && !existing) {
    throw new AppError('invalid', `cannot find token ${token.AccessorID}`);
  }
  if (existing) refuseMachineToken(existing);
  const errors = [...validateAclToken(token)];
  if (existing) errors.push(...changesOf(token, existing));
  const { clock, random, options } = dependencies;
  const createMs = clock.nowMs();
  const expires = existing ? existing : expiryOf(token, createMs);
  if (!existing) errors.push(...expiryErrors(token, expires.ExpirationTime, { createMs, acl: options.acl }));
  if (errors.length > 0) {
    throw new AppError('invalid', `token ${place.at} invalid: ${formatErrors(errors)}`);
  }

  const {
    SecretID: _,
    RotateTime: _rotated,
    CreateIndex: _created,
    ModifyIndex: _modified,
    ...given
  } = token;
  const fields = { ...given, ExpirationTime: expires.ExpirationTime, ExpirationTTL: expires.ExpirationTTL };
  if (existing) {
    const { CreateIndex: _first, ModifyIndex: _last, ...kept } = existing;
    const row = { ...kept, ...fields, CreateTime: existing.CreateTime };
    return { row: { ...row, Hash: tokenContentHash(row) }, secret: '' };
  }

  const made = { secret: random.uuid(), AccessorID: random.uuid() };
  const row = {
    ...fields,
    ...(place.readBackBy && { CreatorSecret: sealForCreator(made, place.readBackBy, dependencies) }),
    AccessorID: made.AccessorID,
    SecretHash: secretHash(made.secret),
    CreateTime: new Date(createMs).toISOString(),
    ...issuedBy(place.state, place.issuer ?? ''),
    ...sealedTokenSecret(made, dependencies),
  };
  return { row: { ...row, Hash: tokenContentHash(row) }, secret: made.secret };
}

/** @throws AppError `invalid` for a machine token, which only its server changes */
export function refuseMachineToken({ ServerID, Name }: AclTokenRow): void {
  if (ServerID === undefined) return;
  throw new AppError(
    'invalid',
    `the token ${JSON.stringify(Name)} belongs to its server, which rotates it by itself. To end its secret now, delete it: the server then makes a new one`,
  );
}

/**
 * Returns the `SealedSecret` field to store with an ACL token: its secret, encrypted so that the API can show it again.
 * It gets one only with `acl.token_secrets_readable`.
 */
export function sealedTokenSecret(
  made: { readonly AccessorID: string; readonly secret: string },
  { options, keyring }: Pick<TokenDependencies, 'options' | 'keyring'>,
): Pick<AclTokenRow, 'SealedSecret'> {
  if (!options.acl.readableSecrets) return {};
  return { SealedSecret: keyring.seal(made.secret, tokenSecretPurpose(made.AccessorID)) };
}

/** Decrypts a token's stored secret. Returns '' unless `acl.token_secrets_readable` is set and the secret was stored. */
export function readableTokenSecret(
  { AccessorID, SealedSecret }: AclTokenRow,
  { options, keyring }: Pick<TokenDependencies, 'options' | 'keyring'>,
): string {
  if (!options.acl.readableSecrets || SealedSecret === undefined) return '';
  return keyring.open(SealedSecret, tokenSecretPurpose(AccessorID));
}

const creatorKey = (creatorSecret: string, accessorId: string): string => `${creatorSecret}/${accessorId}`;

/** Encrypts a token's secret so that only the token that created it can read it back. */
export function sealForCreator(
  { AccessorID, secret }: { readonly AccessorID: string; readonly secret: string },
  creatorSecret: string,
  dependencies: Pick<TokenDependencies, 'random'>,
): string {
  return sealWithSecret(secret, creatorKey(creatorSecret, AccessorID), dependencies);
}

/** Decrypts a token's secret for the token that created it. Returns '' for any other, or if it was not stored. */
export function secretForCreator(token: AclTokenRow, readerSecret: string): string {
  const open = (sealed: string | undefined): string => {
    try {
      return sealed ? openWithSecret(sealed, creatorKey(readerSecret, token.AccessorID)) : '';
    } catch {
      return '';
    }
  };
  return open(token.CreatorSecret) || open(token.FormerCreatorSecret);
}

/** Computes the content hash of an ACL token, excluding everything derived from its secret. */
export const tokenContentHash = (token: NewAclToken): string => contentHash(withoutTokenSecrets(token));

function changesOf(token: ACLToken, existing: AclTokenRow): string[] {
  const errors: string[] = [];
  const { ExpirationTTL: ttl, ExpirationTime: time } = token;
  if (token.Global !== existing.Global) errors.push('cannot toggle global mode');
  if (ttl !== 0 && ttl !== existing.ExpirationTTL) errors.push('cannot update expiration TTL');
  if (time !== null && time !== zeroTime && !sameTime(time, existing.ExpirationTime))
    errors.push('cannot update expiration time');
  return errors;
}

const sameTime = (a: string, b: string | null): boolean => b !== null && Date.parse(a) === Date.parse(b);

type Expiry = Pick<AclTokenRow, 'ExpirationTime' | 'ExpirationTTL'>;

function expiryOf({ ExpirationTTL, ExpirationTime }: ACLToken, createMs: number): Expiry {
  if (ExpirationTTL > 0) {
    const atMs = createMs + Math.round(ExpirationTTL / 1e6);
    return { ExpirationTTL, ExpirationTime: new Date(atMs).toISOString() };
  }
  return { ExpirationTTL: 0, ExpirationTime: ExpirationTime === zeroTime ? null : ExpirationTime };
}

function expiryErrors(
  token: ACLToken,
  expires: string | null,
  of: { readonly createMs: number; readonly acl: AclOptions },
): string[] {
  if (token.ExpirationTTL < 0) {
    return [`token expiration TTL '${token.ExpirationTTL / 1e9}s' should not be negative`];
  }
  if (expires === null) return [];
  const ttl = (Date.parse(expires) - of.createMs) * 1e6;
  return [checkTokenTtl(ttl, tokenTtlRange(of.acl)) ?? []].flat();
}

/** Converts a stored ACL token to its API form. Pass `secret` only if the caller already has it or just created it. */
export function toApiToken(
  { Issuers: _issuers, Login: _login, ServerID: _server, ...row }: AclTokenRow,
  secret = '',
): ACLToken {
  return { ...withoutTokenSecrets(row), SecretID: secret };
}

/** Returns an ACL token's role links with the roles' current names, omitting deleted roles. */
export function currentRoles(
  state: StateReader,
  row: Pick<AclTokenRow, 'Roles'>,
): readonly ACLTokenRoleLink[] | null {
  if (!row.Roles) return null;
  return rolesOf(state, row).map(({ ID, Name }) => ({ ID, Name }));
}
